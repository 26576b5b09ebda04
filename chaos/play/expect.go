package play

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// expect waits, and notes the stretch for the judge.
func (st *stage) expect(ctx context.Context, e *scenario.Expect, line int) error {
	leasedBefore, foreignBefore, err := st.leased(ctx, e)
	if err != nil {
		return err
	}
	noted := judge.Expected{Expect: e, Line: line, From: st.history.Now(), Key: st.keys.Key(0), Running: &judge.Running{}}
	for _, n := range st.cluster.Running() {
		noted.Nodes = append(noted.Nodes, n.Number)
	}
	if err := timing.Sleep(ctx, e.For); err != nil {
		return err
	}
	leased, foreign, err := st.leased(ctx, e)
	if err != nil {
		return err
	}
	noted.ByLease, noted.Foreign = leased-leasedBefore, foreign-foreignBefore
	st.evidence.Expected = append(st.evidence.Expected, noted)
	return nil
}

// leased counts the checks of keys that another node owns, and those of them that a lease has decided. Only the metrics
// tell: to a client a lease is the owner. It asks the nodes only if the step needs it: one of them may be paused.
func (st *stage) leased(ctx context.Context, e *scenario.Expect) (leased, foreign int64, err error) {
	if e.Leased == 0 {
		return 0, 0, nil
	}
	checks, err := st.checks(ctx, st.Client.Patience)
	return checks.With("source", "lease").Sum(), checks.Sum() - checks.With("source", "owner").Sum(), err
}

// checks returns the checks that the running nodes have counted. They must answer within d.
func (st *stage) checks(ctx context.Context, d time.Duration) (checks promtext.Metrics, err error) {
	err = within(ctx, d, func(ctx context.Context) (err error) {
		checks, err = st.cluster.Checks(ctx)
		return err
	})
	return checks, err
}
