package fallback

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Share returns what one of n nodes may allow if no copy answers. It is at least one unit, or else a limit of 5 would
// allow nothing on six nodes.
func Share(rule *algorithm.Rule, n int) *algorithm.Rule {
	ownLimit := rule.Limit - rule.Elsewhere.Limit
	if rule.IsBlock() || ownLimit == 0 || ownLimit >= int64(n) { // only an owner starts a block
		return rule.Share(n)
	}
	return rule.Share(int(ownLimit))
}

// A Table counts a node's shares. *owner.Table implements it.
type Table interface {
	Decide(now int64, c *owner.Call, v *limit.Verdict) error
}

// LimitShare uses up a node's share of a counter until it is no larger than what remains by the copies. Otherwise a
// client could get the whole remainder from a tally, and then a share when no copy answers.
func LimitShare(shares Table, now int64, c *owner.Call, share *algorithm.Rule, remaining int64) {
	if remaining >= share.Capacity() {
		return
	}
	call := owner.Call{ID: c.ID}
	call.Charge = algorithm.Charge{Counter: c.Counter, Rule: share, Cost: 1, Mode: algorithm.Peek, Window: c.Window}
	var v limit.Verdict
	err := shares.Decide(now, &call, &v)
	if err != nil || v.Remaining <= remaining {
		return
	}
	call.Mode = algorithm.Take
	call.Cost = v.Remaining - remaining
	_ = shares.Decide(now, &call, &v) // a table without room allows no share either
}
