package transfer

import "math"

const (
	// usualLateness is how late a tick may come on a machine that has CPU time to spare.
	usualLateness = 20 * ms
	// MaxStarvation bounds Starvation, so that a long pause counts no more than a short one.
	MaxStarvation = 200 * ms
	// starvationHalfLife is the time after which a late tick counts half.
	starvationHalfLife = 1_000 * ms
)

// lateness is the longest recent delay of a tick.
type lateness struct {
	delay int64
	at    int64 // when delay was computed
}

// record adds a tick that was due at the given time.
func (l *lateness) record(due, now int64) {
	halvings := float64(now-l.at) / float64(starvationHalfLife)
	remembered := int64(float64(l.delay) / math.Exp2(halvings))
	l.delay = min(max(now-due, remembered), usualLateness+MaxStarvation)
	l.at = now
}

// Starvation returns how many nanoseconds longer than usual this process has recently waited for a
// CPU. It is 0 on a healthy machine. A starved node should put off optional work, and should not
// blame its peers for late answers.
func (c *Core) Starvation() int64 { return max(0, c.lateness.delay-usualLateness) }

// congested reports whether this node is starved, in a cluster that is large enough for the
// protocol's own messages to be the cause.
func (c *Core) congested() bool { return c.Starvation() > 0 && len(c.gossip.Members) > smallCluster }
