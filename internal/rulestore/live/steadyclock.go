package live

import "time"

// jumpProbation is the least time for which the system clock must stay ahead before a steadyClock follows it.
const jumpProbation = 24 * time.Hour

// A steadyClock tells the time for deletions. These spread to all nodes, so one wrong system clock must not cause them.
// It therefore ignores a jump ahead for one to two periods of jumpProbation. It cannot ignore the jump forever, because
// the system clock also jumps when it is corrected, and when the machine wakes from a suspend.
type steadyClock struct {
	// Each reading of the system clock implies a time at which the steadyClock started. These are the earliest such
	// times in the previous period and in the current period.
	previous, current time.Time
	periodStart       time.Duration
}

func newSteadyClock(start time.Time) *steadyClock {
	start = start.Round(0) // without its monotonic reading, so that wall times are compared
	return &steadyClock{previous: start, current: start}
}

// read returns now, or an earlier time if the system clock has recently jumped ahead. elapsed is the time since the
// start, by the monotonic clock.
func (c *steadyClock) read(now time.Time, elapsed time.Duration) time.Time {
	start := now.Round(0).Add(-elapsed)
	if elapsed-c.periodStart >= jumpProbation {
		c.previous = c.current
		c.current = start
		c.periodStart = elapsed
	}
	c.current = earlierOf(c.current, start)
	return earlierOf(c.previous, c.current).Add(elapsed)
}

func earlierOf(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
