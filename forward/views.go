package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// maxView is how old a view may be.
const maxView = time.Second

// views remembers how limits looked when requests with several of them met them. A
// request that is refused already shows its other limits by them, so that a flood
// of such requests costs a hop a second for each counter, and not one each. A view
// is shown, and decides nothing. Requests with one limit neither fill nor read it.
type views struct{ countercache.Cache[view] }

// view is what a request of this cost would come to by this limit alone. Times are
// as a denial's.
type view struct {
	cost, limit, remaining, retryAt, resetAt int64

	allowed bool
	reason  limit.Reason
	source  limit.Source
}

func newViews(size int) *views { return &views{countercache.New[view](size)} }

// find shows a call's limit in v, if the view on it is fresh and of the same cost.
func (w *views) find(now int64, c *owner.Call, v *limit.Verdict) bool {
	e := w.Get(now, c)
	if e == nil || e.cost != c.Cost {
		return false
	}
	*v = limit.Verdict{
		Allowed: e.allowed, Reason: e.reason, Source: e.source, Rule: c.Rule.Public(), Limit: e.limit, Remaining: e.remaining,
		RetryAfter: countercache.Left(e.retryAt, now), ResetAfter: countercache.Left(e.resetAt, now),
	}
	return true
}

// add remembers the verdict that a call sent at sent has had by now. It ends when
// the verdict would change: when the wait is over, or the full quota is available again.
// If the call used up the limit, add only drops the earlier view, because the verdict does
// not say how long the next call must wait.
func (w *views) add(sent, now int64, c *owner.Call, v *limit.Verdict, taken bool) {
	if taken && v.Remaining < c.Cost {
		w.Drop(c.ID)
		return
	}
	e := view{cost: c.Cost, limit: v.Limit, remaining: v.Remaining, allowed: v.Allowed, reason: v.Reason, source: source(v)}
	until := sent + int64(maxView)
	if verdicts.WaitsForHolds(v.Reason) {
		until = sent + int64(algorithm.InUseFor)
	}
	if v.RetryAfter > 0 {
		e.retryAt = now + int64(v.RetryAfter)
		until = min(until, e.retryAt)
	}
	if v.ResetAfter > 0 {
		e.resetAt = now + int64(v.ResetAfter)
		until = min(until, e.resetAt)
	}
	if now < until {
		w.Put(sent, until, c, e)
	}
}

// source is that of a view of the verdict. A refusal is this node's, which repeats the
// owner's; what nobody could be asked for is on_failure's. What is shown as admitted nobody
// has decided.
func source(v *limit.Verdict) limit.Source {
	switch {
	case v.Source == limit.SourceFallback:
		return limit.SourceFallback
	case v.Allowed:
		return limit.NoSource
	}
	return limit.SourceDenyCache
}
