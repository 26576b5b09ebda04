package transfer

import "math"

const (
	// usualLateness is how late a tick may come on a machine that has CPU time to spare.
	usualLateness = 20 * ms
	// maxStarvation bounds Starvation.
	maxStarvation = 200 * ms
	// starvationHalfLife is the time after which a late tick counts half.
	starvationHalfLife = 1_000 * ms
)

// lateness tracks the delays of recent ticks. One late tick means little, because the process may
// have been paused. The second longest delay is what counts.
type lateness struct {
	longest, second int64
	at              int64 // time of the latest tick
}

// record adds a tick that was due at the given time.
func (l *lateness) record(due, now int64) {
	decay := math.Exp2(-float64(now-l.at) / float64(starvationHalfLife))
	longest := int64(float64(l.longest) * decay)
	second := int64(float64(l.second) * decay)
	delay := min(now-due, 2*maxStarvation)
	l.second = max(second, min(delay, longest))
	l.longest = max(longest, delay)
	l.at = now
}

// Starvation returns how many nanoseconds longer than usual this process has recently waited for a
// CPU. It is 0 on a healthy machine. A starved node should put off optional work, and should not
// blame its peers for late answers.
func (c *Core) Starvation() int64 {
	return min(max(0, c.lateness.second-usualLateness), maxStarvation)
}

// congested reports whether this node is starved, in a cluster that is large enough for the
// protocol's own messages to be the cause.
func (c *Core) congested() bool { return c.Starvation() > 0 && c.large() }
