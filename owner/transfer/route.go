package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Way is what to do with a check that is for a partition.
type Way uint8

const (
	Decide    Way = iota // here and now
	Wait                 // until Wake or the check's deadline
	Elsewhere            // the caller should ask another node
	Unowned              // no node that the caller can reach will decide before the split wait ends
)

// Route says what to do with a check, and with Elsewhere which node may decide it; empty
// when this one knows of none.
func (c *Core) Route(p int) (Way, membership.NodeID) {
	pt := &c.parts[p]
	switch pt.phase {
	case owner.Holding:
		return Decide, ""
	case owner.Acquiring:
		if pt.round.postponed {
			return Unowned, ""
		}
		pt.wanted = true
		if h := pt.round.deciding(); h != "" {
			return Elsewhere, h
		}
		return Wait, ""
	case owner.Released:
		if !c.lacksRecipient(pt) {
			return Elsewhere, pt.release.to
		}
	}
	if to := c.view.owner(p); to != c.cfg.Self.ID {
		return Elsewhere, to
	}
	return Elsewhere, c.replacement(p)
}

// replacedAfter is how long a node must be silent before gossip can declare it dead.
const replacedAfter = 2_000 * ms

// replacement returns the node that has probably taken over one of this node's partitions while this node was paused or
// cut off, or "" if there is none to ask. The guess is safe, because a node decides only for partitions that it holds.
//
// Waiting for the fence to open would often take longer than a check's deadline. The other nodes may have to reconnect
// before they can answer a heartbeat.
func (c *Core) replacement(p int) membership.NodeID {
	if !c.fence.closed || c.now-c.fence.contact < replacedAfter {
		return ""
	}
	successor := c.successor(p)
	if c.links.Broken(successor) {
		return ""
	}
	return successor
}

// deciding is a holder whose turn to be pulled has not come: it decides on. It is empty if there are two holders.
func (r *round) deciding() membership.NodeID {
	if r.hasSecondHolder() {
		return ""
	}
	for i := range r.sources {
		if s := &r.sources[i]; s.step == queued && s.status == Held {
			return s.node
		}
	}
	return ""
}
