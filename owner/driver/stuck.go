package driver

import "time"

const (
	stuckAfter = 5 * time.Second
	stuckAgain = time.Minute
	stuckEvery = time.Second // it looks at all partitions
)

// stuck notices that partitions are missing and no counters arrive. A member whose peer port cannot be
// reached holds up handoffs for as long as gossip shows it, so the operator must be told which member it is.
type stuck struct {
	next  int64 // when to check next
	since int64 // when it first looked and some were missing; 0: none are
	told  int64 // when it last said so; 0: not yet
}

// note is called at every tick, under the driver's lock.
func (s *stuck) note(d *Driver, now int64) {
	if now < s.next {
		return
	}
	s.next = now + int64(stuckEvery)
	missing := d.incoming()
	switch {
	case missing == 0 || d.core.Fenced():
		s.since = 0
	case s.since == 0:
		s.since = now
	case now-max(s.since, d.core.Progressed()) >= int64(stuckAfter) && (s.told == 0 || now-s.told >= int64(stuckAgain)):
		s.told = now
		d.cfg.Logger.Warn("partition handoff is stuck because some members have not answered in full; check that this node can reach their peer ports",
			"partitions", missing, "members", d.core.Awaited())
	}
}
