package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// complete ends a round in which everybody has answered: this node holds.
func (c *Core) complete(p int) {
	pt := &c.parts[p]
	r, stream := pt.round, pt.replica.stream
	c.dropRound(p)
	for i := range r.sources {
		s := &r.sources[i]
		if !s.whole || s.status != Held {
			continue
		}
		rel := Release{p, s.boot, s.release}
		pt.remember(s.node, rel)
		c.acks.add(s.node, rel)
		if r.came && !c.failsSeparately(s.node) {
			c.ledgers[p].setStrict(true)
		}
	}
	if !r.merging {
		c.noteGap(p, r)
		pt.holder, pt.tenure = c.cfg.Self.ID, r.tenure()
		pt.intactSince = c.intactSinceAfter(pt, r)
		c.cfg.Store.ImportHolds(p, c.now, c.cfg.Registry.In(p, c.now))
		c.hold(p)
	}
	if r.came && c.parts[p].replica.stream == stream {
		c.restartSnapshot(p)
	}
}

func (pt *partition) remember(id membership.NodeID, r Release) {
	if pt.taken == nil {
		pt.taken = make(map[membership.NodeID]Release)
	}
	pt.taken[id] = r
}

func (c *Core) dropRound(p int) {
	c.parts[p].round = nil
	c.setMerging(p, false)
	if i, ok := slices.BinarySearch(c.rounds, p); ok {
		c.rounds = slices.Delete(c.rounds, i, i+1)
	}
}

// endRound breaks a round off and tells the nodes that have released their counters for it.
func (c *Core) endRound(p int) {
	r := c.parts[p].round
	c.dropRound(p)
	if r.came {
		c.parts[p].tenure = tenure{} // so that the next round pulls everything, and then sends a new snapshot
	}
	for i := range r.sources {
		s := &r.sources[i]
		if s.release == 0 || s.status != Held {
			continue
		}
		release := Release{p, s.boot, s.release}
		if c.parts[p].taken[s.node] == release {
			c.acks.add(s.node, release) // an earlier round took it, so a Nack would create a second holder
		} else {
			c.nacks.add(s.node, release)
		}
	}
}

// giveUp ends an acquisition: another owns the partition. What this node once decided
// with stays, released, until another has taken it. What was collected joins the replica,
// if there was one.
func (c *Core) giveUp(p int) {
	pt := &c.parts[p]
	if c.split.until != 0 && pt.round.came && pt.before == owner.None {
		pt.before = owner.Replica // the sources may have left
	}
	c.endRound(p)
	c.endBackup(p)
	if pt.before == owner.Released {
		c.freeze(p, release{doubt: true})
		return
	}
	c.setPhase(p, pt.before)
}
