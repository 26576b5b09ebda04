package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// diskOffers is how often counters from a disk are offered to an owner, every offerEvery. One
// that has not asked for them by then runs a version that knows no disks.
const diskOffers = 100

// disk is about those counters of a partition that were read from this node's disk, or carried
// over from another cluster. They are part of the replica here, but the owner may lack them.
type disk struct {
	offers     int               // to be made yet; 0: there are no such counters
	asker      membership.NodeID // who has asked for the replica since they were read, and will pull it
	puller     membership.NodeID // who has begun to
	pullerBoot membership.BootID
	pulled     bool      // and has got all of it, or has sent all of it itself
	alone      bool      // no holder has sent any of the replica: all of it stays on the disk
	later      []written // read while the partition was released
}

// written is counters as they were at a time.
type written struct {
	at      int64
	entries []owner.Entry
}

// Keep is the event that counters were read from this node's disk, which were written at that
// time by this node's clock. They are a replica as any other, also if they come late: who holds
// the partition merges them. Keep changes the entries, and does not use them after it returns.
func (c *Core) Keep(now int64, p int, at int64, entries []owner.Entry) {
	c.at(now)
	c.keepDisk(p, written{at, entries})
	c.settle()
}

// Carry is Keep for counters that this node had before a Reset, placed by the new seed. They travel
// to their owner as those from a disk do. But they may be on no disk, so a node that drains must
// hand them over.
func (c *Core) Carry(now int64, p int, at int64, entries []owner.Entry) {
	c.at(now)
	c.keepDisk(p, written{at, entries})
	c.parts[p].disk.alone = false
	c.settle()
}

func (c *Core) keepDisk(p int, w written) {
	c.inPlace = false
	pt := &c.parts[p]
	pt.soleSender = soleSender{}
	switch pt.phase {
	case owner.None:
		c.setPhase(p, owner.Replica)
		pt.disk.alone = true
	case owner.Acquiring:
		if pt.before == owner.None {
			pt.before = owner.Replica
		}
	case owner.Released: // what was released must not change
		pt.disk.later = append(pt.disk.later, w.clone())
		return
	}
	chunk := Chunk{Entries: w.age(c.now)}
	chunk.Counters = len(chunk.Entries)
	for i := range chunk.Entries {
		chunk.Names += len(chunk.Entries[i].Name)
	}
	c.take(p, &chunk)
	if pt.phase == owner.Holding {
		c.restartSnapshot(p)
		return
	}
	pt.disk.offers, pt.disk.asker, pt.disk.puller, pt.disk.pulled = diskOffers, "", "", false
}

// offerSkipped offers a replica like counters from a disk, because a new owner may have skipped this node. Otherwise
// the replica could have a mark that the holder never saw, and that mark would erase the charges in the holder's batches.
//
// An owner that has pulled or sent the replica gets no offer. It would learn nothing, except for loans that it has
// already settled.
func (c *Core) offerSkipped(p int) {
	pt := &c.parts[p]
	if pt.phase == owner.Replica || pt.phase == owner.Acquiring && pt.before == owner.Replica {
		pt.disk.offers, pt.disk.asker = diskOffers, ""
		c.inPlace = false
	}
}

// offerMarkedReplicas is for a node that may have been declared dead, but will never hear of it. Most such nodes
// were only slow, so they offer no more than is necessary.
func (c *Core) offerMarkedReplicas() {
	for p := range c.parts {
		if c.cfg.Store.HasMarks(p) {
			c.offerSkipped(p)
		}
	}
}

// age returns the counters as they are now, without those that have expired. A counter is not
// merged as of when it was written: what it is merged with may have gone on since then.
func (w written) age(now int64) []owner.Entry {
	at := min(w.at, now)
	living := w.entries[:0]
	for _, e := range w.entries {
		if e.Rule == nil || e.Age(at, now) { // without a rule, the table complains
			living = append(living, e)
		}
	}
	return living
}

func (w written) clone() written {
	w.entries = slices.Clone(w.entries)
	for i := range w.entries {
		e := &w.entries[i]
		e.Name, e.State.Log = slices.Clone(e.Name), slices.Clone(e.State.Log)
	}
	return w
}

// unread says that the owner of a partition lacks counters from this node's disk.
func (c *Core) unread(p int) bool {
	d := &c.parts[p].disk
	if c.parts[p].phase != owner.Replica || d.offers <= 0 {
		return false
	}
	return !c.ownerHasPulled(p)
}

// ownerHasPulled reports whether this node has sent all its counters of a partition to the current owner's process.
func (c *Core) ownerHasPulled(p int) bool {
	d := &c.parts[p].disk
	current := c.view.find(c.view.owner(p))
	return current != nil && d.pulled && d.puller == current.ID && d.pullerBoot == current.Boot
}

// keepLater takes what was read while a partition was released.
func (c *Core) keepLater() {
	for p := range c.parts {
		if d := &c.parts[p].disk; len(d.later) > 0 && c.parts[p].phase != owner.Released {
			later := d.later
			d.later = nil
			for _, w := range later {
				c.keepDisk(p, w)
			}
		}
	}
}

// offerDisks tells owners which of their partitions this node has from its disk, until they
// have pulled them.
func (c *Core) offerDisks() {
	var out outgoing[int]
	for p := range c.parts {
		d := &c.parts[p].disk
		if to := c.view.owner(p); to != "" && to != c.cfg.Self.ID && c.unread(p) {
			if d.asker != to { // else it takes its time: it pulls a few partitions at once
				d.offers--
			}
			out.add(to, p)
		}
	}
	out.drain(func(to membership.NodeID, partitions []int) {
		c.send(to, &Offer{Records: c.view.list(c.now), Disks: partitions})
	})
}

// sends takes note that a node is sent a part of the replica. Counters that are read from
// the disk meanwhile may not be in it.
func (d *disk) sends(to membership.NodeID, boot membership.BootID, part *Answer) {
	if part.From == 0 {
		d.puller, d.pullerBoot, d.pulled = to, boot, false
	}
	d.pulled = d.pulled || d.puller == to && !part.Chunk.More
}

// mergeDisks pulls what another node has from its disk of partitions that this one holds. One
// that this node acquires it pulls from everybody. It reports whether the sender takes this
// node for an owner that it is not.
func (c *Core) mergeDisks(from membership.NodeID, disks []int) (mistaken bool) {
	for _, p := range disks {
		switch {
		case p < 0 || p >= len(c.parts):
		case !c.owns(p):
			mistaken = true
		case c.parts[p].phase == owner.Holding:
			c.merge(p, from)
		}
	}
	return mistaken
}
