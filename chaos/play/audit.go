package play

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/judge"
)

const (
	auditEvery = 500 * time.Millisecond

	// auditQuiet is how long the usage must stay exact. It can be exact for a moment while a report and a refund are
	// both on their way, or just before one of them is applied a second time.
	auditQuiet = 3 * time.Second
)

// audit ends the load, and reads the usage until it has settled at the cost of the allowed requests, or for at most d.
// It notes the last reading for the judge.
func (st *stage) audit(ctx context.Context, d time.Duration) error {
	st.load.Set(0, 0)
	began := time.Now()
	unsettled := began
	for {
		if err := wait(ctx, auditEvery); err != nil {
			return err
		}
		reading, err := st.readAudit(ctx)
		if err != nil || !reading.Exact(st.keys) {
			unsettled = time.Now()
		}
		if time.Since(unsettled) < auditQuiet && time.Since(began) < d {
			continue
		}
		if err != nil {
			return stuck{fmt.Errorf("cannot read the usage after %v: %w", d, err)}
		}
		st.audits = append(st.audits, *reading)
		return nil
	}
}

func (st *stage) readAudit(ctx context.Context) (*judge.Audit, error) {
	ctx, cancel := context.WithTimeout(ctx, st.Client.Patience)
	defer cancel()
	if !st.load.Idle() {
		return nil, errors.New("checks are still under way")
	}
	nodes := st.cluster.Running()
	if len(nodes) == 0 {
		return nil, errors.New("no node is running")
	}
	requests := st.history.Requests()
	usage, err := nodes[0].Usage(ctx)
	if err != nil {
		return nil, err
	}
	strain, err := st.cluster.Strain()
	if err != nil {
		return nil, err
	}
	return &judge.Audit{Requests: requests, Usage: usage, Deaths: strain.Deaths}, nil
}
