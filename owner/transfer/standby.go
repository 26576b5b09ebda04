package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// handleReplicate keeps a replica of what another holds. Not behind a closed fence: what
// has waited there would seem younger than it is. It is sent again.
func (c *Core) handleReplicate(from membership.NodeID, m *Replicate) {
	if c.fence.closed {
		return
	}
	back := &ReplicateReply{Receipts: make([]Receipt, 0, len(m.Batches))}
	for i := range m.Batches {
		b := &m.Batches[i]
		if b.Partition < 0 || b.Partition >= len(c.parts) {
			continue
		}
		e := Receipt{Partition: b.Partition, Stream: b.Stream, Number: b.Number}
		if e.Refused = c.parts[b.Partition].decided(); !e.Refused {
			c.keep(from, b)
		}
		back.Receipts = append(back.Receipts, e)
	}
	c.send(from, back)
}

func (c *Core) keep(from membership.NodeID, b *Batch) {
	pt := &c.parts[b.Partition]
	pt.holder, pt.disk.alone = from, false
	switch {
	case pt.phase == owner.None:
		c.setPhase(b.Partition, owner.Replica)
		c.replicaOffers.soon()
	case pt.phase == owner.Acquiring && pt.before == owner.None:
		pt.before = owner.Replica
	}
	if !c.unread(b.Partition) { // else this node may have charges that the holder lacks
		b.Chunk.setOrigin(owner.Streamed)
	}
	c.take(b.Partition, &b.Chunk)
}

// offers is when this node asks the holders of its replicas whether they still need them.
// It cannot know: a holder chooses its standby by what it has heard itself.
type offers struct {
	at    int64 // when to ask next
	pause int64 // between that and the time after it
}

const longestPause = 10_000 * ms

// soon begins anew with short pauses, because the members or the replicas have changed.
func (o *offers) soon() { *o = offers{} }

// due says whether to ask now. The pauses grow, for most replicas stay where they are.
func (o *offers) due(now int64) bool {
	if now < o.at {
		return false
	}
	o.pause = min(max(4*o.pause, offerEvery), longestPause)
	o.at = now + o.pause
	return true
}

// dropElsewhere tells a node which of its replicas are not needed any longer.
func (c *Core) dropElsewhere(from membership.NodeID, replicas []int) {
	drop := &Drop{}
	for _, p := range replicas {
		if p < 0 || p >= len(c.parts) || c.parts[p].phase != owner.Holding {
			continue
		}
		if r := &c.parts[p].replica; r.to != from && (r.snapshot.step == sent || r.to == "") {
			drop.Partitions = append(drop.Partitions, p)
		}
	}
	if len(drop.Partitions) > 0 {
		c.send(from, drop)
	}
}

// handleDrop gives replicas up, if the sender owns the partitions. The message may be late,
// and the sender may have appointed this node since then: a replica stays if this node would
// own the partition without the sender.
func (c *Core) handleDrop(from membership.NodeID, m *Drop) {
	for _, p := range m.Partitions {
		if p >= 0 && p < len(c.parts) && c.parts[p].phase == owner.Replica && c.view.owner(p) == from && !c.ownsNext(p) && !c.unread(p) {
			c.setPhase(p, owner.None)
		}
	}
}

// ownsNext says whether this node would own the partition if its owner left.
func (c *Core) ownsNext(p int) bool {
	i := c.view.ring.Standby(p)
	return i >= 0 && c.view.ring.Nodes()[i] == c.cfg.Self.ID
}
