package logonce

import "sync/atomic"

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
