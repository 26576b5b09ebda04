package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// An owner may lend units of a counter to another node, which then admits requests alone. What is lent
// is held: it counts as used until it is reported as spent, and is charged then, or is given back. A unit
// so counts from before it is used, and is charged no earlier than it is used. In every algorithm a later
// charge weighs as much or more, so nothing is admitted that one counter would have refused.

// Bounds on how much of one counter is leased. While leased units are unspent, other nodes may deny
// requests that those units would have covered.
const (
	MinLease        = 8  // a smaller lease is not worth a message
	capacityDivisor = 50 // all leases together have at most this part of the capacity
	roomDivisor     = 8  // and of what is left
)

// LeaseTicks is how many ticks a lease lasts, unless it is renewed.
const LeaseTicks = 20

// LongestLease is the maximum duration of a node's lease.
const LongestLease = LeaseTicks * longestTick

const (
	longestTick   = 50 * time.Millisecond
	shortestCycle = time.Second
	ticksPerCycle = 200

	// Between regions a tick is two round trips at least.
	shortestRegionTick  = 300 * time.Millisecond
	longestRegionTick   = time.Second
	regionTicksPerCycle = 60
)

// Cycle returns approximately how long it takes to use the whole capacity at the limit's rate.
func (r *Rule) Cycle() time.Duration {
	switch {
	case r.Calendar == limit.CalendarYear:
		return 365 * 24 * time.Hour
	case r.Calendar == limit.CalendarMonth:
		return 30 * 24 * time.Hour
	case r.Calendar == limit.CalendarWeek:
		return 7 * 24 * time.Hour
	case r.Calendar == limit.CalendarDay:
		return 24 * time.Hour
	case r.Limit == 0 || r.Algorithm != limit.TokenBucket && r.Algorithm != limit.LeakyBucket:
		return r.Window
	}
	ns, _ := mulDiv(uint64(capacityOf(r.Spec)), uint64(r.Window), uint64(r.Limit))
	return time.Duration(ns)
}

// RegionTick is like [Rule.LeaseTick], for quota that one region borrows from another.
func (r *Rule) RegionTick() time.Duration {
	return min(max(r.Cycle()/regionTicksPerCycle, shortestRegionTick), longestRegionTick)
}

// HeirHolds returns how long a counter's new owner must hold the units that the previous owner leased
// out, possibly under a different limit or window.
func (r *Rule) HeirHolds() time.Duration {
	if r.Scope == limit.ScopeGlobal {
		return LeaseTicks * longestRegionTick
	}
	return LongestLease
}

// LeaseTick returns how often a borrower reports what it has spent. It returns 0 if the rule is never
// leased: when its capacity is small, is unbounded or lasts less than a second, or when its units are
// turns in a queue.
func (r *Rule) LeaseTick() time.Duration { return r.compiled().leaseTick }

func (r *Rule) compileLeaseTick() time.Duration {
	cycle := r.Cycle()
	if b, ok := r.compiled().strategy.(*bucket); ok && b.queue {
		return 0
	}
	if r.compiled().capacity == limit.MaxLimit { // it stands for no limit, and a part of that would be held against the real one
		return 0
	}
	if cycle < shortestCycle || r.compiled().capacity/capacityDivisor < MinLease {
		return 0
	}
	return min(longestTick, cycle/ticksPerCycle)
}

// Lendable returns how many units all leases on a counter may have in total, given the counter's
// remaining units.
func (r *Rule) Lendable(remaining int64) int64 {
	return min(remaining/roomDivisor, r.compiled().capacity/capacityDivisor)
}

// BesideLent adjusts v, the verdict of a Peek of cost, for a counter that has leased out held units.
// If the request is denied only because of those units, the wait is short, because they may be
// returned soon.
func (r *Rule) BesideLent(v *limit.Verdict, now, cost, held int64) {
	v.Remaining = max(0, v.Remaining-held)
	if !v.Allowed || cost <= v.Remaining {
		return
	}
	tick := r.compiled().leaseTick
	if tick == 0 && r.Scope == limit.ScopeGlobal {
		tick = r.RegionTick()
	}
	v.Allowed, v.Delay, v.RetryAfter = false, 0, max(tick/5, time.Millisecond)
	if left, fixed := r.WindowLeft(now); fixed {
		v.RetryAfter = min(v.RetryAfter, left)
	}
	v.ResetAfter = max(v.ResetAfter, v.RetryAfter)
}

// Settle charges units that were held and cannot be denied. They always fit, unless s was merged with
// a state that also counts them; in that case no quota remains. Like [Rule.Apply], Settle modifies s
// in place.
func (r *Rule) Settle(s *State, now, units int64) {
	units = min(units, r.compiled().strategy.inspect(*s, now).Remaining)
	if units > 0 {
		var v limit.Verdict
		r.take(s, &v, now, units)
	}
}
