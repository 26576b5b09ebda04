package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A counter can move between the sliding algorithms. During a deploy that changes the algorithm, it even moves back and
// forth, because old and new instances take turns.

// sharesUsageWith reports whether Carry keeps the usage of a counter that moves between the two rules.
func (r *Rule) sharesUsageWith(other *Rule) bool {
	return r.Algorithm == other.Algorithm || slides(r.Algorithm) && slides(other.Algorithm)
}

func slides(a limit.Algorithm) bool {
	return a == limit.SlidingWindow || a == limit.SlidingWindowLog || a == limit.SlidingWindowCounter
}

// carryCounts converts the state of a sliding counter, which does not know when its requests were made.
//
// If each request gets the latest time that it can have had, no client gets a request earlier than by either algorithm.
// But a client that steadily uses 60% of its limit would then be denied. So a SlidingWindow does that only for a window
// that was nearly used up. It spreads the requests of other windows evenly, as the counter has assumed.
func (l *slidingLog) carryCounts(from *slidingCounter, s State, now int64) State {
	c, now := from.countsAt(&s, now)
	elapsed := now - c.start
	previous := []Stamp{{At: elapsed + 1, Cost: c.previous}}
	if l.spreads(from, c.previous) {
		stillCounted := from.limit - from.room(c, now) - c.current
		previous = spread(stillCounted, from.window, elapsed+1)
	}
	current := []Stamp{{At: 0, Cost: c.current}}
	if l.spreads(from, c.current) {
		current = spread(c.current, elapsed, 0)
	}
	return l.carry(l, l.receive(Shipped{Log: append(previous, current...)}, now), now)
}

// spreads reports whether carryCounts spreads a window's count evenly.
func (l *slidingLog) spreads(from *slidingCounter, count int64) bool {
	return l.short && count <= from.nearlyUsedUp()
}

// nearlyUsedUp returns 90% of the limit.
func (k *slidingCounter) nearlyUsedUp() int64 { return k.limit * 9 / 10 }

// spread divides a cost evenly between two ages, and returns it as the stamps of a Shipped.
func spread(cost, oldest, newest int64) []Stamp {
	const parts = MaxExact / 2
	interval := (oldest - newest) / parts
	ages := make([]Stamp, parts, MaxExact)
	for i := range int64(parts) {
		ages[i].At = newest + interval*(parts-1-i)
		ages[i].Cost = cost*(i+1)/parts - cost*i/parts
	}
	return ages
}

// waitUnderCounts returns how long it takes until carryCounts leaves at most room used.
func (l *slidingLog) waitUnderCounts(from *slidingCounter, s State, now, room int64) time.Duration {
	c, now := from.countsAt(&s, now)
	count, windowEnd := c.previous, c.start // of the window whose requests have to expire
	if c.current > room {
		count, windowEnd = c.current, c.start+from.window
	}
	if l.spreads(from, count) && l.window >= from.window {
		return from.wait(c, now, room)
	}
	return time.Duration(windowEnd - 1 + min(l.window, from.window) - now)
}

// carryLog converts the state of a log. Each request stays in the window in which it was made, so that usage
// still expires if a counter keeps moving between the algorithms.
func (k *slidingCounter) carryLog(from *slidingLog, s State, now int64) State {
	live, now := from.liveAt(&s, now)
	if live.used == 0 {
		return State{}
	}
	start := now - now%k.window
	var previous int64
	i := live.oldest
	for previous < live.used && s.Log[i].At < start {
		previous += s.Log[i].Cost
		i = nextIndex(s.Log, i)
	}
	counted := State{A: start, B: previous, C: live.used - previous}
	if from.short {
		counted.B = k.countThatWeighs(previous, start+k.window-now)
	}
	return counted
}

// countThatWeighs returns the count of the previous window that has the given weight, at so long before the end of the
// current window. With the weight itself as the count, each move to a SlidingWindow and back would lose some usage.
// The count is not raised beyond the point where carryCounts would take the window for used up.
func (k *slidingCounter) countThatWeighs(weight, left int64) int64 {
	most := k.nearlyUsedUp()
	if weight > scaled(most, left, k.window) {
		return max(weight, most)
	}
	return scaled(weight, k.window, left)
}
