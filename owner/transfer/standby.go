package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// handleReplicate keeps a replica of what another holds. Not behind a closed fence: what
// has waited there would seem younger than it is. It is sent again. A node that is about to exit
// confirms nothing either.
func (c *Core) handleReplicate(from membership.NodeID, boot membership.BootID, m *Replicate) {
	if c.fence.closed || c.departed {
		return
	}
	delay := c.observeDelay(from, boot, m.At)
	if m.At != 0 && c.mayHideDelay(from, boot) {
		return // the holder sends the batches again
	}
	back := newReplicateReply(len(m.Batches))
	for _, b := range m.Batches {
		if b.Partition < 0 || b.Partition >= len(c.parts) {
			continue
		}
		e := Confirmation{Partition: b.Partition, Stream: b.Stream, Number: b.Number}
		if e.Refused = c.parts[b.Partition].decided(); !e.Refused {
			b.Chunk = c.aged(b.Chunk, delay)
			c.keep(from, boot, &b)
		}
		back.Confirmations = append(back.Confirmations, e)
	}
	c.send(from, back)
}

// newReplicateReply returns a reply with room for n confirmations. The usual reply has one, and takes one allocation.
func newReplicateReply(n int) *ReplicateReply {
	both := new(struct {
		reply ReplicateReply
		room  [1]Confirmation
	})
	both.reply.Confirmations = slices.Grow(both.room[:0], n)
	return &both.reply
}

func (c *Core) keep(from membership.NodeID, boot membership.BootID, b *Batch) {
	pt := &c.parts[b.Partition]
	pt.holder, pt.disk.alone, pt.keptAt = from, false, c.now
	pt.noteBatch(from, boot)
	if pt.phase == owner.Replica && c.Guarded(b.Partition) && !c.ledgers[b.Partition].repliesWait() {
		c.retire(b.Partition) // the stream that handleAck may have left open
	}
	switch {
	case pt.phase == owner.None:
		c.setPhase(b.Partition, owner.Replica)
		pt.disk.puller, pt.disk.pullerBoot, pt.disk.pulled = from, boot, true
		c.replicaOffers.soon()
	case pt.phase == owner.Acquiring && pt.before == owner.None:
		pt.before = owner.Replica
	}
	if !c.unread(b.Partition) { // else this node may have charges that the holder lacks
		b.Chunk.setOrigin(owner.Streamed)
	}
	c.take(b.Partition, &b.Chunk)
	if b.Completes {
		pt.complete = true
		c.cfg.Store.MarkComplete(b.Partition)
	}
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

// dropElsewhere tells a node which of the replicas that it has offered are no longer needed.
func (c *Core) dropElsewhere(from membership.NodeID, m *Offer) {
	drop := &Drop{OfferedAt: m.At}
	// If this node is the only owner, a leaving node would wait in vain for another replica.
	sender := c.view.find(from)
	irreplaceable := len(c.view.owners) < 2 && sender != nil && (sender.State == membership.Draining || !sender.Owner)
	for _, p := range m.Replicas {
		if p < 0 || p >= len(c.parts) || !c.mayDrop(p, sender) || c.parts[p].replica.to == from {
			continue
		}
		if irreplaceable || c.replicaSuffices(p) {
			drop.Partitions = append(drop.Partitions, p)
		}
	}
	if len(drop.Partitions) > 0 {
		c.send(from, drop)
	}
}

// handleDrop deletes replicas, if the sender owns their partitions.
func (c *Core) handleDrop(from membership.NodeID, m *Drop) {
	for _, p := range m.Partitions {
		if p < 0 || p >= len(c.parts) || c.parts[p].phase != owner.Replica {
			continue
		}
		overtaken := c.parts[p].keptAt >= m.OfferedAt // the holder may rely on this node again
		if c.view.owner(p) == from && !c.unread(p) && !overtaken {
			c.retire(p)
			c.setPhase(p, owner.None)
		}
	}
}

// isStandby reports whether the ring may place the partition's replica on this node.
func (c *Core) isStandby(p int) bool {
	r := c.view.ring
	self := r.Index(c.cfg.Self.ID)
	return self >= 0 && (r.Standby(p) == self || r.PreferredStandby(p) == self)
}
