package algorithm

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Waiters claim units of a counter before they take them. A call has to leave room for the units that are claimed
// ahead of it.

// NearTurn is how near a turn in a leaky bucket's queue must be before a waiter takes it. A turn cannot be given back,
// and a waiter that took a distant turn would hold its other limits until then.
const NearTurn = 50 * time.Millisecond

// slotLead is the Lead of a concurrency limit, which cannot know when a request will end.
const slotLead = time.Second

// Lead returns how long a counter that is used up needs to free the cost.
func (r *Rule) Lead(cost int64) time.Duration {
	switch j := r.compiled().strategy.(type) {
	case *bucket:
		return j.longRefill(cost)
	case concurrency:
		return slotLead
	}
	return r.Cycle()
}

// FitsBehind reports whether a cost fits behind the units that are claimed ahead of it. v is the verdict of a Peek.
func (r *Rule) FitsBehind(v *limit.Verdict, cost, ahead int64) bool {
	return ahead+cost <= v.Remaining && r.TurnWait(v, ahead) == 0
}

// TurnWait returns the time until the turn behind the claimed units is near, or 0 if the rule has no queue. v is the
// verdict of a Peek. Held turns are left out, because they come no nearer until their requests end.
func (r *Rule) TurnWait(v *limit.Verdict, ahead int64) time.Duration {
	b, ok := r.compiled().strategy.(*bucket)
	if !ok || !b.queue {
		return 0
	}
	return max(0, v.ResetAfter+b.longRefill(ahead)-NearTurn)
}

// WaitBeyondCapacity estimates when a counter will have freed more units than it has room for at once. forAll is the
// time until its whole capacity is free. The result is 0 for a concurrency limit.
func (r *Rule) WaitBeyondCapacity(units int64, forAll time.Duration) time.Duration {
	if b, ok := r.compiled().strategy.(*bucket); ok {
		return forAll + b.longRefill(units-b.capacity)
	}
	return max(forAll, r.Cycle())
}

// longRefill is like refillTime for any number of units. It is not exact, and at most [limit.MaxWindow].
func (b *bucket) longRefill(units int64) time.Duration {
	ns := math.Ceil(float64(units) * float64(b.num) / float64(b.den))
	return time.Duration(min(ns, float64(limit.MaxWindow)))
}
