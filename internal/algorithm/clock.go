package algorithm

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/duration/suspend"
)

// Clock is a wall clock that cannot be set. It adds the time that has passed since its creation, including any sleep
// of the machine, to the wall time at its creation. If an operator or NTP changes the system time, windows therefore
// neither open early nor last longer.
type Clock struct {
	unix  int64 // the time of its creation, in Unix nanoseconds
	since *suspend.Stopwatch
}

// NewClock returns a Clock that starts at the current time.
func NewClock() *Clock {
	now := time.Now()
	return &Clock{unix: now.UnixNano(), since: suspend.StartAt(now)}
}

// Now returns the time in Unix nanoseconds. The result never decreases.
func (c *Clock) Now() int64 { return c.unix + int64(c.since.Elapsed()) }
