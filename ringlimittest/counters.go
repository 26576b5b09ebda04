package ringlimittest

import (
	"context"

	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// fixedRules implements engine.Rules.
type fixedRules struct{ set *internal.Set }

func (r fixedRules) Set() *internal.Set { return r.set }

// counters implements engine.Counters with the table and the clock of a Limiter.
type counters struct{ limiter *Limiter }

func (c counters) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.DecideAll(l.now.UnixNano(), calls, verdicts)
}

func (c counters) ViewAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.ViewAll(l.now.UnixNano(), calls, verdicts)
}

func (c counters) Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error {
	var verdicts [1]limit.Verdict
	err := c.DecideAll(ctx, []owner.Call{*call}, verdicts[:])
	*v = verdicts[0]
	return err
}

func (c counters) DecideEach(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error)) {
	for i := range calls {
		v := new(limit.Verdict)
		err := c.Decide(ctx, &calls[i], v)
		if err != nil {
			v = nil
		}
		answer(i, v, err)
	}
}

// search implements usage.Config.Search.
func (c counters) search(ctx context.Context, q *search.Query) (search.Result, error) {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.Search(ctx, l.now.UnixNano(), q)
}
