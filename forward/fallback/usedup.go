package fallback

import (
	"sync/atomic"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// usedUp remembers denials until their retry time, for on_failure and Recall. Unlike the deny cache it is
// consulted only when the owner does not answer, so it delays no refund and no raised limit. When it is
// full, the denials that end first are dropped.
type usedUp struct {
	countercache.Cache[shortage]

	// touched has a bit for each set of the cache that has ever had an entry. Every allowed check looks
	// here first. The bitmap is small enough to stay in the CPU's cache: 1 KiB by default, against 64 KiB for untils.
	touched []atomic.Uint64
}

// mayHave reports whether a denial of the counter may be remembered.
func (u *usedUp) mayHave(id owner.ID) bool {
	set := u.SetOf(id)
	return u.touched[set/64].Load()&(1<<(set%64)) != 0
}

// shortage says that a counter denies this cost, and so every larger cost. Its times count from the denial's
// arrival, so that a client that waits as told has waited long enough.
type shortage struct {
	rule                              *algorithm.Rule
	cost, remaining, retryAt, resetAt int64
	received                          int64 // when the denial arrived
}

// holdsUnder reports whether the counter also denies the cost under r: it is the same rule, or the
// limit has been lowered.
func (s *shortage) holdsUnder(r *algorithm.Rule) bool {
	sameWindow := r.Algorithm == s.rule.Algorithm && r.Window == s.rule.Window && r.Calendar == s.rule.Calendar && r.Timezone == s.rule.Timezone
	return sameWindow && r.BillingDay == s.rule.BillingDay && r.Starts == s.rule.Starts && r.Limit <= s.rule.Limit && r.Capacity() <= s.rule.Capacity()
}

func newUsedUp(size int) *usedUp {
	c := countercache.New[shortage](size)
	return &usedUp{Cache: c, touched: make([]atomic.Uint64, (c.Sets()+63)/64)}
}

// denies answers a Take or a Peek into v if the counter is known to deny it. For a larger cost than the
// remembered one, the true wait may be longer than v says.
func (u *usedUp) denies(now int64, c *owner.Call, v *limit.Verdict) bool {
	known := u.Find(now, c.ID, func(s *shortage) bool { return s.cost <= c.Least() && s.holdsUnder(c.Rule) })
	if known == nil {
		return false
	}
	*v = limit.Verdict{Limit: c.Rule.Capacity(), RetryAfter: countercache.Left(known.retryAt, now), ResetAfter: countercache.Left(known.resetAt, now)}
	v.Remaining = max(0, known.remaining-(known.rule.Capacity()-v.Limit))
	if c.Least() > v.Limit {
		v.Reason = limit.CostExceedsLimit
		v.RetryAfter = 0
	}
	return true
}

// knows reports whether a denial of the call's cost, or of a smaller cost, is remembered.
func (u *usedUp) knows(now int64, c *owner.Call) bool {
	known := u.Get(now, c)
	return known != nil && known.cost <= c.Least()
}

// add remembers the denial of a call that was sent and answered at the given times.
func (u *usedUp) add(sent, received int64, c *owner.Call, v *limit.Verdict) {
	until := sent + int64(min(v.RetryAfter, limit.MaxWindow))
	if v.Reason != limit.NoReason || until <= received || c.Rule.OnFailure == limit.FailDeny {
		return
	}
	known := u.Get(received, c)
	if known != nil && known.cost < c.Least() && v.Remaining < known.cost {
		return // it still holds, and covers more costs
	}
	if !u.mayHave(c.ID) {
		set := u.SetOf(c.ID)
		u.touched[set/64].Or(1 << (set % 64))
	}
	u.Put(sent, until, c, shortage{
		rule: c.Rule, cost: c.Least(), remaining: v.Remaining, received: received,
		retryAt: received + int64(min(v.RetryAfter, limit.MaxWindow)), resetAt: received + int64(min(v.ResetAfter, limit.MaxWindow)),
	})
}

// allowed drops a denial that the owner has contradicted, as it does after a refund at another node.
// sent is when the allowed call was sent. A call that was sent before the denial arrived contradicts
// nothing: its answer may have waited for the standby while the denial overtook it.
func (u *usedUp) allowed(sent int64, c *owner.Call, v *limit.Verdict) {
	if c.Hold.Kind == algorithm.Resumed || c.Mode == algorithm.Settle {
		return // these are allowed whatever is left
	}
	contradicted := func(s *shortage) bool { return sent > s.received && s.cost <= v.Remaining && s.holdsUnder(c.Rule) }
	if u.Find(sent, c.ID, contradicted) != nil {
		u.Forget(sent, c.ID)
	}
}
