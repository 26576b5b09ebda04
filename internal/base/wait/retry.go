package wait

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	minPause  = time.Millisecond // a denial without a time must not be asked again in a loop
	maxSpread = 10 * time.Second // as that of Retry-After

	// maxLineJitter lets the lines of all processes take turns, and leaves little quota unused.
	maxLineJitter = 100 * time.Millisecond
	// maxGathering is the longest that a line lets quota build up, so that it can serve several callers for each denial.
	maxGathering = 150 * time.Millisecond

	// Nobody knows when other processes' requests end, or when an owner is back. Most do soon, so the pause starts short
	// and doubles.
	firstPoll = 50 * time.Millisecond
	lastPoll  = 200 * time.Millisecond
	// firstPollAfterSettle is for a check that has overtaken this process's own settle on the way to the owner.
	firstPollAfterSettle = 2 * time.Millisecond
)

// A retry is what decides how long the first caller of a line sleeps after a denial.
type retry struct {
	denials      int  // the earlier denials of this caller, or those since the settle
	afterSettle  bool // this process has settled a hold since the caller became the first
	hasFollowers bool
	recentShare  float64 // of the line
	backsOff     bool    // see Caller.BacksOff
}

// leastPause returns the time before which another check is of no use. If helps is false, no check will be.
// isWaiting means that the caller's line has been told to wait. Such a line also sits out a failure.
func leastPause(v *limit.Verdict, isWaiting bool) (pause time.Duration, helps bool) {
	switch {
	case v.Reason == limit.TurnTooLate: // the caller has said how long it is willing to wait
		return 0, false
	case verdicts.HasWait(v):
		return max(v.RetryAfter, minPause), true
	}
	return minPause, verdicts.WaitsForHolds(v.Reason) || v.Reason == limit.Unavailable && isWaiting
}

// pause returns how long to sleep, given the least pause and the time that the caller has.
func (r retry) pause(v *limit.Verdict, least, timeLeft time.Duration) time.Duration {
	shortest, longest := r.bounds(v, least)
	latest := least + (timeLeft-least)/2 // the other half is for the answer
	shortest, longest = min(shortest, latest), min(longest, latest)
	if v.Rule != nil && !v.Rule.Jitter {
		return shortest
	}
	return shortest + rand.N(longest-shortest+1)
}

// bounds returns the range from which to choose the pause.
func (r retry) bounds(v *limit.Verdict, least time.Duration) (shortest, longest time.Duration) {
	if !verdicts.HasWait(v) {
		poll := r.poll()
		return poll, poll + poll/2
	}
	if !r.hasFollowers && r.backsOff {
		return least, least + doubled(least, r.denials, maxSpread)
	}
	if !r.hasFollowers {
		return least, least + min(least/10, maxLineJitter)
	}
	if gathering := gatheringTime(algorithm.RuleOf(v.Rule)); least < gathering/2 {
		return gathering / 2, gathering
	}
	if v.Rule != nil && !v.Rule.Jitter {
		return least, least
	}
	// The quota of a window may return all at once, and the line that asks first gets it. So the more a line has got
	// lately, the later it asks.
	latest := min(least/25, maxLineJitter)
	handicap := time.Duration(float64(latest) * math.Sqrt(r.recentShare))
	return least + handicap, least + handicap + latest/10
}

func (r retry) poll() time.Duration {
	if r.afterSettle {
		return doubled(firstPollAfterSettle, r.denials, lastPoll)
	}
	return doubled(firstPoll, r.denials, lastPoll)
}

// gatheringTime returns how long a line can leave a rule's quota unused at little or no loss. A bucket loses nothing
// until it is full. In a window, each unit returns later by the time that it was unused.
func gatheringTime(rule *algorithm.Rule) time.Duration {
	if rule == nil || rule.Limit == 0 {
		return 0
	}
	if rule.Algorithm != limit.TokenBucket && rule.Algorithm != limit.LeakyBucket {
		return min(rule.Window/20, maxGathering)
	}
	refill := float64(rule.Window) * float64(rule.Capacity()-1) / float64(rule.Limit)
	return time.Duration(min(max(refill, 0)/2, float64(maxGathering)))
}

// doubled is min(base·2^times, most).
func doubled(base time.Duration, times int, most time.Duration) time.Duration {
	if base >= most>>min(times, 62) {
		return most
	}
	return base << times
}
