package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const offerEvery = 100 * ms

// offer tells owners which of their partitions are here: those for which this node still
// decides, and those that it has released and nobody has acknowledged. A lost Ack is
// repeated so.
func (c *Core) offer() {
	joining := c.Self().State == membership.Joining && !c.steppedBack // then it is about to need some of its replicas
	if !c.inPlace {
		c.keepLater()
	}
	if !c.mayOffer() {
		return
	}
	c.lastOffers = sentOffers{at: c.now}
	if !joining {
		c.offerReplicas()
	}
	if c.inPlace {
		return
	}
	if !joining {
		c.offerDisks()
	}
	c.offerHeld()
	c.inPlace = c.allInPlace()
}

// allInPlace reports whether this node has no counters that an owner lacks. The next offers can then skip
// their scan of all partitions.
func (c *Core) allInPlace() bool {
	for p := range c.parts {
		pt := &c.parts[p]
		if pt.phase == owner.Released || len(pt.disk.later) > 0 || c.unread(p) || c.offerTo(p) != "" {
			return false
		}
	}
	return true
}

func (c *Core) offerHeld() {
	var out outgoing[Release]
	for p := range c.parts {
		if to := c.offerTo(p); to != "" {
			out.add(to, Release{p, c.cfg.Self.Boot, c.parts[p].release.number})
		}
	}
	c.payForOffers(len(out))
	out.drain(func(to membership.NodeID, releases []Release) {
		c.send(to, &Offer{Records: c.view.list(c.now), Releases: releases})
	})
}

// offerTo is the node to which a partition is to be offered; empty when there is none.
func (c *Core) offerTo(p int) membership.NodeID {
	pt := &c.parts[p]
	owns := c.view.owner(p)
	switch {
	case pt.phase == owner.Released && !c.lacksRecipient(pt):
		return pt.release.to
	case (pt.phase == owner.Holding || pt.phase == owner.Released) && owns != c.cfg.Self.ID:
		return owns
	}
	return ""
}

// offerReplicas tells owners which replicas are here. They answer with a Drop if another has
// them, so that this node can go, or need not keep them.
func (c *Core) offerReplicas() {
	if c.view.ring.Index(c.cfg.Self.ID) < 0 {
		c.replicaOffers.soon() // all of them should be elsewhere
	} else if c.congested() && c.now < max(c.ringAt, c.replicasOfferedAt)+longestPause {
		return // spare replicas cost only memory, and may be needed again after the next change
	}
	if !c.replicaOffers.due(c.now) {
		return
	}
	c.replicasOfferedAt = c.now
	var out outgoing[int]
	for p := range c.parts {
		if to := c.view.owner(p); to != "" && to != c.cfg.Self.ID && c.parts[p].phase == owner.Replica && !c.unread(p) {
			out.add(to, p)
		}
	}
	c.payForOffers(len(out))
	out.drain(func(to membership.NodeID, partitions []int) {
		c.send(to, &Offer{Records: c.view.list(c.now), Replicas: partitions, At: c.now})
	})
}

// handleOffer hears of a node that has partitions of this one. The records that came along
// are merged already, so that those which this node does not hold are being acquired.
func (c *Core) handleOffer(from membership.NodeID, boot membership.BootID, m *Offer) {
	c.dropElsewhere(from, m)
	mistaken := c.mergeDisks(from, m.Disks)
	for _, r := range m.Releases {
		if r.Partition < 0 || r.Partition >= len(c.parts) || r.Boot != boot {
			continue
		}
		pt := &c.parts[r.Partition]
		switch {
		case r.Number != 0 && pt.taken[from] == r:
			c.acks.add(from, r)
		case pt.phase == owner.Holding && c.owns(r.Partition):
			c.merge(r.Partition, from)
		case pt.phase == owner.Acquiring:
			pt.holder = from
			if s := pt.round.find(from); s != nil {
				s.released = r.Number != 0
				c.reconsiderDoubt(pt.round, s)
			}
			if pt.round.postponed && r.Number == 0 {
				c.renewRound(r.Partition) // it can hand the partition off after all
			}
		case r.Number != 0:
			c.nacks.add(from, r)
			mistaken = true
		default:
			mistaken = true
		}
	}
	if mistaken { // it believes that this node owns what it does not
		c.send(from, &Members{Records: c.view.list(c.now)})
	}
}
