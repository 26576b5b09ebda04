package live

import "time"

// A write normally gets a count that is one above the highest count of all nodes. If a node cannot be asked, it may
// have writes that nobody else knows, or may take some while it is cut off. The count is then at least the time in
// ticks. The other node misses this one and does the same, so the later write wins.

const (
	// clockEpoch is the Unix time of tick 0, which is the start of 2026. All members must use the same epoch and tick.
	clockEpoch = 1_767_225_600
	tick       = 25 * time.Millisecond

	// maxTicks is above the ticks of any clock, because a time.Duration ends at 292 years.
	maxTicks = 1 << 39

	// blindStep is the least by which a write raises the count if a node cannot be asked. It skips the count of a write
	// that the node was making when it failed, so that write loses even if the clocks are wrong.
	blindStep = 2
)

func ticksAt(now time.Time) uint64 {
	return uint64(max(0, now.Sub(time.Unix(clockEpoch, 0))/tick))
}

// orderByClock makes the next write later than the writes that unreachable nodes have made until now.
func (s *Store) orderByClock(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leastCount = max(ticksAt(now), s.Summary().Version+blindStep)
}

// orderByCount undoes orderByClock. A write that a node makes by itself is never confirmed, so it must not use the clock
// to overtake confirmed writes.
func (s *Store) orderByCount() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leastCount = 0
}

// nextCount returns the count of the next write. s.mu is held.
func (s *Store) nextCount() uint64 { return max(s.Summary().Version+1, s.leastCount) }

// waitForClock returns how long a node waits after an unconfirmed write with this count. Without the wait, a burst of
// such writes would run ahead of the clock, and win over later writes on other nodes.
func waitForClock(count uint64, now time.Time) time.Duration {
	next := count + blindStep
	ahead := next - min(next, ticksAt(now))
	return time.Duration(min(ahead, blindStep)) * tick
}
