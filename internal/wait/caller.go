package wait

import (
	"container/list"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// A caller is one call of [Loop.Wait].
type caller struct {
	waiter   Waiter
	deadline time.Time     // zero: none
	spare    time.Duration // a turn must come so long before the deadline
	isDenied bool          // it has been told to ask again

	// These belong to the latest request.
	sent       time.Time // in the Acquirer's time
	narrowings int       // of the queue at that time

	queue *queue
	woken chan struct{} // closed when the caller leaves the backlog; nil if it has never been there

	// These require the Loop's lock.
	place     *list.Element // in the backlog, or nil
	isAsking  bool
	dismissal limit.Verdict // of a caller that has left the backlog for want of time
}

func newCaller(ctx context.Context, w Waiter) *caller {
	c := &caller{waiter: w}
	c.deadline, _ = ctx.Deadline()
	if !c.deadline.IsZero() {
		c.spare = min(time.Until(c.deadline)/10, maxSpare)
	}
	if w.MaxWait == 0 {
		return c
	}
	own := time.Now().Add(w.MaxWait)
	if c.deadline.IsZero() || own.Before(c.deadline) {
		c.deadline = own
	}
	return c
}

// maxWait returns the MaxWait of a request that is sent now.
func (c *caller) maxWait(now time.Time) time.Duration {
	switch {
	case c.deadline.IsZero():
		return 0
	case c.deadline.After(now):
		return c.deadline.Sub(now)
	}
	return -1
}

// request returns the waiter for a request that is sent now. As with [LimitDelay], it takes no turn that leaves no time to use it.
func (c *caller) request(now time.Time) Waiter {
	w := c.waiter
	if c.spare <= 0 {
		return w
	}
	longest := max(c.deadline.Sub(now)-c.spare, 1) // zero would accept any delay
	w.Checks = slices.Clone(w.Checks)
	for i := range w.Checks {
		if check := &w.Checks[i]; check.MaxDelay == 0 || longest < check.MaxDelay {
			check.MaxDelay = longest
		}
	}
	return w
}

// missesTurn reports whether v is a denial only because a turn in a leaky bucket would come after the deadline.
func (c *caller) missesTurn(v *limit.Verdict) bool {
	if v.Allowed || c.deadline.IsZero() {
		return false
	}
	if v.Reason == limit.TurnTooLate {
		maxDelay := c.waiter.Checks[0].MaxDelay
		return maxDelay == 0 || time.Until(c.deadline)-c.spare < maxDelay
	}
	return v.Reason == limit.NoReason && v.Rule != nil && v.Rule.Algorithm == limit.LeakyBucket
}

// cost returns the cost that the caller has stated, or 1.
func (c *caller) cost() int64 {
	first := &c.waiter.Checks[0]
	return max(c.waiter.Cost, first.Cost, first.Estimate, 1)
}

// leastUnits returns what the caller will cost at least. A job with a hold may turn out to cost next to nothing.
func (c *caller) leastUnits() float64 {
	if c.waiter.Holds {
		return 1
	}
	return float64(c.cost())
}

// needsQuota reports whether other callers can make this one wait.
func (c *caller) needsQuota() bool {
	return slices.ContainsFunc(c.waiter.Checks, func(check limit.Request) bool {
		isFree := check.Cost == free.Cost || c.waiter.Cost == free.Cost
		return !check.Peek && !requests.IsShadow(&check) && (!isFree || isConcurrency(check.Limit))
	})
}

// mayNeverFit reports whether the cost seems to exceed a limit. denial is the latest of the caller's queue.
func (c *caller) mayNeverFit(denial *limit.Verdict) bool {
	if c.waiter.Checks[0].Limit == nil {
		rule := algorithm.RuleOf(denial.Rule)
		return rule != nil && rule.CostOf(c.cost()) > max(rule.Limit, rule.Burst+1)
	}
	hasEstimate := func(check limit.Request) bool { return check.Limit != nil && check.Limit.Estimate > 0 }
	anyHasEstimate := slices.ContainsFunc(c.waiter.Checks, hasEstimate)
	return slices.ContainsFunc(c.waiter.Checks, func(check limit.Request) bool {
		l := check.Limit
		getsCost := l != nil && !l.Shadow && !isConcurrency(l) && hasEstimate(check) == anyHasEstimate
		return getsCost && c.cost() > max(l.Limit, l.Burst+1)
	})
}

func isConcurrency(l *limit.CallerLimit) bool { return l != nil && l.Algorithm == limit.Concurrency }
