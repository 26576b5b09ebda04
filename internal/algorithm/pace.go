package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// The times in a verdict are relative to the decision. The client reads them a little later,
// and perhaps the clock of another node applies. In the functions below, now is that moment in
// Unix nanoseconds.

// ResetAt returns when the whole quota will be available again. For a window that is aligned to the
// clock, all verdicts in the window return the same time.
func ResetAt(v *limit.Verdict, now int64) int64 {
	at := now + int64(v.ResetAfter)
	if v.Rule == nil || v.ResetAfter == 0 {
		return at
	}
	start, end := RuleOf(v.Rule).alignedWindow(at)
	border := start
	if end-at < at-start {
		border = end
	}
	if f, ok := RuleOf(v.Rule).compiled().strategy.(*fixedWindow); ok && f.calendar == limit.CalendarMonth && isOtherDay(at, border) {
		border = f.nearestMidnight(at) // the month began under another billing day
	}
	// A larger difference is no delay: a window may have lost its alignment when its counter
	// moved to another node.
	if off := at - border; max(off, -off) <= min((end-start)/4, int64(time.Second)) {
		return border
	}
	return at
}

// alignedWindow returns the rule's window that contains the moment, or 0, 0 if the rule's
// windows are not aligned to the clock.
func (r *Rule) alignedWindow(at int64) (start, end int64) {
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		if !j.unaligned {
			return j.windowAt(at)
		}
	case *slidingCounter:
		start = at - at%j.window
		return start, start + j.window
	}
	return 0, 0
}

// EffectiveWindow returns the time over which an allowed client should spread its remaining quota. A
// client that does so evenly, using its latest verdict, is never denied and uses most of the limit.
//
// A bucket refills at a constant rate, so the client should keep to that rate. The sliding algorithms
// free quota when earlier charges expire, and the verdict does not tell when that is. The result
// therefore makes the client leave a little quota unused. Only a client that has used its whole quota
// must wait until some is certain to be available.
func EffectiveWindow(v *limit.Verdict, now int64) time.Duration {
	if v.Rule == nil {
		return v.ResetAfter
	}
	switch j := RuleOf(v.Rule).compiled().strategy.(type) {
	case *fixedWindow:
		end := ResetAt(v, now)
		if v.ResetAfter == 0 { // nothing is used yet
			_, end = j.windowAt(now)
		}
		return time.Duration(max(0, end-now))
	case *bucket:
		// A share of the rule (see Share) may refill more slowly than its size suggests.
		return max(pacedWindow(v, j.full.roundUp(), v.Limit), v.ResetAfter/time.Duration(max(v.Limit, 1)))
	case *slidingLog:
		if v.Remaining > 0 {
			return pacedWindow(v, time.Duration(j.window), v.Limit-1)
		}
	case *slidingCounter:
		if v.Remaining > 0 { // the estimate is rounded up, so leave two units
			return pacedWindow(v, time.Duration(j.window), max(v.Limit-2, (v.Limit+1)/2))
		}
		// What was taken in the current window counts fully until its end, and then less and less.
		return v.ResetAfter - time.Duration(j.window) + pacedWindow(v, time.Duration(j.window), v.Limit)
	}
	return v.ResetAfter
}

// pacedWindow returns how long the remaining units last, or a single one if nothing remains, at a
// rate of so many units in that time.
func pacedWindow(v *limit.Verdict, in time.Duration, units int64) time.Duration {
	units = max(units, 1)
	left := min(max(v.Remaining, 1), 2*units) // the verdict may come from another node
	ns, rest := mulDiv(uint64(left), uint64(in), uint64(units))
	if rest > 0 {
		ns++
	}
	return time.Duration(ns)
}
