package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// An owner whose takeover is postponed may have the only copy of the partition on its side. So it sends the counters to
// a standby, as a holder would. That copy is a backup: it may lack what the other side has counted, so the standby is
// never told that it is complete, and on_failure allows nothing because of it.

// backUp keeps the counters that a postponed round has found, and sends them to a standby.
func (c *Core) backUp(p int) {
	pt := &c.parts[p]
	if pt.before == owner.None {
		if !pt.round.came && !slices.ContainsFunc(pt.round.sources, func(s source) bool { return s.whole }) {
			return
		}
		pt.before = owner.Replica
	}
	stream := pt.replica.stream
	c.appoint(p)
	if pt.round.came && pt.replica.stream == stream {
		c.restartSnapshot(p)
	}
}

// backupStandby returns the node that should keep a partition's backup, or "" if there is none. A node that has released
// the partition refuses batches until it gets an Ack, which a postponed round does not send. It keeps its own copy.
func (c *Core) backupStandby(p int) membership.NodeID {
	accepts := func(id membership.NodeID) bool {
		s := c.parts[p].round.find(id)
		return s == nil || s.status != Held
	}
	standby := c.standby(p)
	if accepts(standby) {
		return standby
	}
	candidates := c.placement().candidates
	for i := range candidates {
		if id := candidates[(p+i)%len(candidates)]; accepts(id) {
			return id
		}
	}
	if c.ledgers[p].repliesWait() {
		return standby // ending the stream would send the replies unconfirmed
	}
	return ""
}

// backsUp reports whether a partition's takeover is postponed, and this node has counters for it.
func (pt *partition) backsUp() bool {
	return pt.phase == owner.Acquiring && pt.round.postponed && pt.before != owner.None
}

// keepsForTheWait reports whether this node has counters of a partition that it owns, but cannot hold during the wait.
// A stand-in must hand these to its successor before it leaves.
func (c *Core) keepsForTheWait(p int) bool {
	pt := &c.parts[p]
	return c.split.until != 0 && pt.phase == owner.Acquiring && pt.before != owner.None
}

// endBackup stops sending a backup, because another node owns the partition now.
func (c *Core) endBackup(p int) {
	if c.parts[p].replica.backup && !c.ledgers[p].repliesWait() {
		c.retire(p)
	}
}

// mayDrop reports whether this node may tell a member, which may be nil, to drop its copy of a partition. During the
// wait, only a member that leaves is told, because on_failure decides from the replicas that the former holder made.
func (c *Core) mayDrop(p int, m *member) bool {
	pt := &c.parts[p]
	return pt.phase == owner.Holding || pt.backsUp() && m != nil && m.State == membership.Draining
}
