package play

import (
	"context"

	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/scenario"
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
	st.expected = append(st.expected, noted)
	return nil
}

// leased asks the nodes only if the step needs it: one of them may stand still.
func (st *stage) leased(ctx context.Context, e *scenario.Expect) (leased, foreign int64, err error) {
	if e.Leased == 0 {
		return 0, 0, nil
	}
	err = within(ctx, st.Client.Patience, func(ctx context.Context) (err error) {
		leased, foreign, err = st.cluster.Leased(ctx)
		return err
	})
	return leased, foreign, err
}
