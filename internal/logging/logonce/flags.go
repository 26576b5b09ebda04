package logonce

import (
	"sync/atomic"
	"time"
)

// Once is for a line that is logged only once. Its zero value is ready for use.
type Once struct{ logged atomic.Bool }

// IsNew reports whether this is the first call.
func (o *Once) IsNew() bool { return !o.logged.Swap(true) }

// Condition is for a line that describes a condition, and is logged whenever that condition begins or changes.
// Its zero value is ready for use.
type Condition struct{ latest atomic.Pointer[string] }

// IsNew reports whether a line should be logged. An empty line means that the condition has ended.
func (c *Condition) IsNew(line string) bool {
	before := c.latest.Swap(&line)
	return line != "" && (before == nil || *before != line)
}

// logPeriod is the shortest time between two log lines of one kind, so that clients cannot fill
// the log.
const logPeriod = time.Minute

// Throttle limits the log lines about many similar requests.
type Throttle struct {
	requests atomic.Int64 // since the last line
	next     atomic.Int64 // earliest time of the next line, in Unix nanoseconds
}

// Count counts a request. If a line is due, it returns the number of requests since the last one.
func (t *Throttle) Count(now time.Time) (requests int64, due bool) {
	requests, next := t.requests.Add(1), t.next.Load()
	if now.UnixNano() < next || !t.next.CompareAndSwap(next, now.Add(logPeriod).UnixNano()) {
		return 0, false
	}
	t.requests.Add(-requests)
	return requests, true
}
