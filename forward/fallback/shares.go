package fallback

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// maxShareRules bounds how many rules' shares are kept.
	maxShareRules = 1 << 10
	// maxUsedShares bounds how many denials by shares are remembered.
	maxUsedShares = 8 << 10

	// retrySoon is the longest wait after a denial that says nothing about the client's quota. The owner may be back
	// at any moment.
	retrySoon = time.Second
)

// A ShareTable counts a node's shares: it is a *shares.Table, or an *owner.Table that holds its one partition.
// A check for which it has no room is denied.
type ShareTable interface {
	Decide(now int64, c *owner.Call, v *limit.Verdict) error
	RuleOf(partition int, id owner.ID) *algorithm.Rule
}

// shares decides if no copy of a counter does. Each of n nodes then allows an n-th of the limit. The shares live on
// between outages, because an owner that comes and goes must not cause a fresh share each time.
//
// Its methods take calls with the whole rule.
type shares struct {
	table   ShareTable
	sharers func() int

	// usedUp has the denials that the table may forget. They say nothing about the whole limit.
	usedUp *usedUp

	mu    sync.Mutex
	n     int // for how many nodes the rules are made
	rules map[algorithm.RuleID]*algorithm.Rule
}

func newShares(table ShareTable, sharers func() int, denials int) *shares {
	return &shares{table: table, sharers: sharers, usedUp: newUsedUp(denials)}
}

// rule returns this node's share of a rule.
func (s *shares) rule(whole *algorithm.Rule) *algorithm.Rule {
	n := s.sharers()
	s.mu.Lock()
	defer s.mu.Unlock()
	share := s.rules[whole.ID()]
	if share != nil && s.n == n {
		return share
	}
	if s.n != n || len(s.rules) == maxShareRules {
		s.n = n
		s.rules = map[algorithm.RuleID]*algorithm.Rule{}
	}
	share = Share(whole, n)
	s.rules[whole.ID()] = share
	return share
}

// call returns a call for the table of shares.
func (s *shares) call(whole *owner.Call) owner.Call {
	c := owner.Call{ID: whole.ID, Charge: whole.Charge}
	c.Rule = s.rule(whole.Rule)
	return c
}

// decide answers a Take or a Peek.
func (s *shares) decide(now int64, whole *owner.Call) (v limit.Verdict) {
	c := s.call(whole)
	if err := s.decideInTable(now, &c, &v); err != nil { // without room to count in, nothing can be allowed
		return limit.Verdict{Reason: limit.Unavailable, Limit: whole.Rule.Capacity()}
	}
	if v.Reason == limit.CostExceedsLimit && c.Least() <= whole.Rule.Capacity() {
		v.Reason = limit.Unavailable // only the share is too small
	}
	if !v.Allowed || v.Remaining == 0 { // some clients wait for the reset as soon as nothing remains
		shortenWait(&v)
	}
	return v
}

func shortenWait(v *limit.Verdict) {
	v.RetryAfter = min(v.RetryAfter, retrySoon)
	v.ResetAfter = min(v.ResetAfter, retrySoon)
}

// forgetful is an optional interface of a table that may drop some shares to make room for others.
type forgetful interface {
	MayForget(id owner.ID) bool
}

// decideInTable answers a call whose rule is a share. If the table may forget the share, a denial is remembered
// separately, so that a flood of new keys does not give a used-up client another share.
func (s *shares) decideInTable(now int64, c *owner.Call, v *limit.Verdict) error {
	isRunning := c.Hold.Kind == algorithm.Resumed // the table has to count it in any case
	if !isRunning && s.usedUp.denies(now, c, v) {
		return nil
	}
	if err := s.table.Decide(now, c, v); err != nil {
		return err
	}
	if table, ok := s.table.(forgetful); ok && !v.Allowed && table.MayForget(c.ID) {
		s.usedUp.add(now, now, c, v)
	}
	return nil
}

// allows reports whether the share has room for a call. It charges nothing.
func (s *shares) allows(now int64, c *owner.Call) bool {
	peek := owner.Call{ID: c.ID}
	peek.Charge = algorithm.Charge{Counter: c.Counter, Rule: c.Rule, Cost: c.Least(), Mode: algorithm.Peek, Window: c.Window}
	return s.decide(now, &peek).Allowed
}

// lowerTo keeps the share from exceeding what remains by the copies.
func (s *shares) lowerTo(now int64, c *owner.Call, remaining int64) {
	LimitShare(s.table, now, c, s.rule(c.Rule), remaining)
}

// giveBack applies a Refund or a Settle.
func (s *shares) giveBack(now int64, whole *owner.Call) (v limit.Verdict) {
	c := s.call(whole)
	_ = s.table.Decide(now, &c, &v) // neither needs room, so there is no error
	s.usedUp.Forget(now, c.ID)
	return v
}

// undo takes back a Take that decide has allowed at the given time.
func (s *shares) undo(now, allowedAt int64, take *owner.Call) limit.Verdict {
	c := *take
	if c.Hold.Kind == algorithm.NoHold {
		c.Mode = algorithm.Refund
		c.Age = time.Duration(now - allowedAt)
	} else {
		c.Mode = algorithm.Settle
		c.Cost = 0
	}
	return s.giveBack(now, &c)
}

// reset empties the share of a counter.
func (s *shares) reset(now int64, id owner.ID) {
	s.usedUp.Forget(now, id)
	if rule := s.table.RuleOf(0, id); rule != nil && rule.Algorithm != limit.Concurrency {
		c := owner.Call{ID: id, Charge: algorithm.Charge{Rule: rule, Mode: algorithm.Refund, Cost: limit.MaxCost}}
		_ = s.table.Decide(now, &c, new(limit.Verdict)) // a refund needs no room, so there is no error
	}
}

// Share returns what one of n nodes may allow if no copy answers. It is at least one unit, or else a limit of 5 would
// allow nothing on six nodes.
func Share(rule *algorithm.Rule, n int) *algorithm.Rule {
	ownLimit := rule.Limit - rule.Elsewhere.Limit
	if rule.IsBlock() || ownLimit == 0 || ownLimit >= int64(n) { // only an owner starts a block
		return rule.Share(n)
	}
	return rule.Share(int(ownLimit))
}

// LimitShare uses up a node's share of a counter until it is no larger than what remains by the copies. Otherwise a
// client could get the whole remainder from a tally, and then a share when no copy answers.
func LimitShare(shares ShareTable, now int64, c *owner.Call, share *algorithm.Rule, remaining int64) {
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
