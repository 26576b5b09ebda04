package algorithm

import "github.com/ringlimit/ringlimit/limit"

// SpendAt charges a cost that was incurred at an earlier time, even beyond the limit. It charges nothing if the
// algorithm would have forgotten the cost by now.
//
// A bucket's state has no history. If the bucket has been charged since that time, the cost is charged as of the
// latest charge, and so takes a little longer to refill.
func (r *Rule) SpendAt(s State, now, at, cost int64) State {
	if _, isBucket := r.compiled().strategy.(*bucket); !isBucket {
		return r.Spend(s, now, r.Reserved(s, at, cost), cost)
	}
	if now >= r.ExpiresAt(at) {
		return s
	}
	return r.Spend(s, at, Held{}, cost)
}

// ExpiresAt returns when a charge that is made at the given time has ceased to count.
func (r *Rule) ExpiresAt(at int64) int64 {
	end := r.compiled().strategy.lapsesAt(State{}, at)
	if r.Algorithm == limit.SlidingWindowCounter {
		return end + int64(r.Window)
	}
	return end
}
