package limit

import "time"

// A counter can move between the two sliding algorithms, because a CallerLimit with Exact uses the log only while its
// limit is small.

// MaxExact is the largest limit that [CallerLimit].Exact counts with a log.
const MaxExact = 20

// sharesUsageWith reports whether Carry keeps the usage of a counter that moves between the two rules.
func (r *Rule) sharesUsageWith(other *Rule) bool {
	return r.Algorithm == other.Algorithm || r.slides() && other.slides()
}

func (r *Rule) slides() bool {
	return r.Algorithm == SlidingWindowLog || r.Algorithm == SlidingWindowCounter
}

// carryCounts converts the state of a sliding counter. A counter does not know when its requests were made, so each
// request gets the latest time that it can have had. No client then gets a request earlier than by either algorithm.
func (l *slidingLog) carryCounts(from *slidingCounter, s State, now int64) State {
	c, now := from.countsAt(&s, now)
	ages := []Stamp{{At: now - c.start + 1, Cost: c.previous}, {At: 0, Cost: c.current}}
	return l.carry(l, l.receive(Shipped{Log: ages}, now), now)
}

// waitUnderCounts returns how long it takes until carryCounts leaves at most room used.
func (l *slidingLog) waitUnderCounts(from *slidingCounter, s State, now, room int64) time.Duration {
	c, now := from.countsAt(&s, now)
	lasts := min(l.window, from.window)
	if c.current <= room {
		return time.Duration(c.start - 1 + lasts - now)
	}
	return time.Duration(c.start + from.window - 1 + lasts - now)
}

// carryLog converts the state of a sliding log. Each request stays in the window in which it was made, so that usage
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
	return State{A: start, B: previous, C: live.used - previous}
}
