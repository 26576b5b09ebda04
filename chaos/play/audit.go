package play

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	auditEvery = 500 * time.Millisecond

	// auditQuiet is how long the usage must stay exact. It can be exact for a moment while a report and a refund are
	// both on their way, or just before one of them is applied a second time.
	auditQuiet = 3 * time.Second

	// readingWithin bounds one reading. A node lists the partitions one by one, which takes seconds on a busy machine.
	readingWithin = 30 * time.Second

	// finalUsageWithin is longer than a node waits for the outcome of a late check.
	finalUsageWithin = 40 * time.Second
)

// audit ends the load, and reads the usage until it has settled at the cost of the allowed requests, or for at most d.
// It notes the last reading for the judge.
func (st *stage) audit(ctx context.Context, d time.Duration) error {
	var reading judge.Audit
	err := st.awaitUsage(ctx, d, func(usage map[string]int64) bool {
		reading = judge.Audit{Requests: st.history.Requests(), Usage: usage}
		return reading.Exact(st.keys)
	})
	if err != nil {
		return err
	}
	strain, err := st.cluster.Strain()
	if err != nil {
		return stuck{err}
	}
	reading.Deaths = strain.Deaths
	st.evidence.Audits = append(st.evidence.Audits, reading)
	return nil
}

// readFinalUsage is like audit for the end of a scenario with keeps_usage, whose failures may have cost some usage.
func (st *stage) readFinalUsage(ctx context.Context) error {
	return st.awaitUsage(ctx, finalUsageWithin, func(usage map[string]int64) bool {
		st.evidence.Usage = usage
		return st.evidence.UsageKept()
	})
}

// awaitUsage ends the load, and reads the usage until it has been right for a while, or for at most d. It fails only if
// the last reading has failed.
func (st *stage) awaitUsage(ctx context.Context, d time.Duration, isRight func(usage map[string]int64) bool) error {
	st.load.Set(0, 0)
	began := time.Now()
	unsettled := began
	for {
		if err := timing.Sleep(ctx, auditEvery); err != nil {
			return err
		}
		usage, err := st.readUsage(ctx)
		if err != nil || !isRight(usage) {
			unsettled = time.Now()
		}
		if time.Since(unsettled) < auditQuiet && time.Since(began) < d {
			continue
		}
		if err != nil {
			return stuck{fmt.Errorf("cannot read the usage after %v: %w", d, err)}
		}
		return nil
	}
}

func (st *stage) readUsage(ctx context.Context) (map[string]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, readingWithin)
	defer cancel()
	if !st.load.Idle() {
		return nil, errors.New("checks are still under way")
	}
	nodes := st.cluster.Running()
	if len(nodes) == 0 {
		return nil, errors.New("no node is running")
	}
	return nodes[0].Usage(ctx)
}
