package forward

import (
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Forget drops everything by which this node could still deny counters that their owners have reset:
// cached denials and views, remembered denials, and what on_failure has counted. Leases stay, because a
// lease never denies.
func (r *Router) Forget(ids []owner.ID) {
	now := r.cfg.Now()
	for _, id := range ids {
		r.forget(id)
		r.usedUp.forget(now, id)
		r.overLimit.forget(now, id)
		r.fallback.reset(now, id)
		if r.cfg.Copies != nil {
			partition, _ := r.routes.Load().locate(id.Hi)
			owner.TalliesOf(r.cfg.Copies).Forget(partition, id)
		}
	}
}

// ruleFinder is an optional interface of a [Fallback], which *owner.Table implements.
type ruleFinder interface {
	RuleOf(partition int, id owner.ID) *limit.Rule
}

// reset empties what on_failure: local has counted.
func (f *fallback) reset(now int64, id owner.ID) {
	f.usedShares.forget(now, id)
	table, ok := f.table.(ruleFinder)
	if !ok {
		return
	}
	if rule := table.RuleOf(0, id); rule != nil && rule.Algorithm != limit.Concurrency {
		c := owner.Call{ID: id, Charge: limit.Charge{Rule: rule, Mode: limit.Refund, Cost: limit.MaxCost}}
		_ = f.table.Decide(now, &c, new(limit.Verdict)) // a refund needs no room, so there is no error
	}
}
