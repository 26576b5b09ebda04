package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Merging counters into a replica takes longer than the rest of a Replicate event, and needs only the partition's
// lock. So a shell may merge a routine message itself, while other events go on:
//
//  1. [Core.MayMerge] says whether the message is routine.
//  2. The shell calls [owner.Table.MergeReplica] for each batch.
//  3. [Core.ReceiveMerged] confirms the batches.
//
// If the core refuses the batches in step 3, the result is the same as if it had taken them, and its confirmation
// had been lost.

// A MergeTicket lets the core notice that a replica may have been dropped since [Core.MayMerge].
type MergeTicket uint64

// MayMerge reports whether a message is on time, and only updates replicas that its sender has updated before.
// It is not an event.
func (c *Core) MayMerge(now int64, from membership.NodeID, boot membership.BootID, m *Replicate) (MergeTicket, bool) {
	sender := c.view.find(from)
	if sender == nil || sender.Boot != boot || c.links.Ignored(from) || c.departed || now > c.DecideUntil() {
		return 0, false
	}
	clock := sender.clock // a copy, because the event will observe the message
	if m.At == 0 || clock.observed == 0 || now < clock.usableAt || clock.observe(m.At, now) > usualDelay {
		return 0, false
	}
	for i := range m.Batches {
		if !c.isRoutine(from, boot, &m.Batches[i]) {
			return 0, false
		}
	}
	return c.phaseChanges, true
}

func (c *Core) isRoutine(from membership.NodeID, boot membership.BootID, b *Batch) bool {
	if b.Partition < 0 || b.Partition >= len(c.parts) {
		return false
	}
	pt := &c.parts[b.Partition]
	hasOnlyCounters := b.Chunk.Counters == 0 && len(b.Chunk.Holds) == 0
	return hasOnlyCounters && pt.phase == owner.Replica && pt.hasNoted(from, boot) && pt.round == nil && !c.unread(b.Partition)
}

// hasNoted reports whether a further batch from a process would leave the record of the replica's senders as it is.
func (pt *partition) hasNoted(from membership.NodeID, boot membership.BootID) bool {
	return pt.holder == from && (pt.soleSender.is(from, boot) || pt.soleSender == soleSender{})
}

// ReceiveMerged is [Core.Receive] for a message whose counters and checks the shell has merged. It may empty
// the message's chunks.
func (c *Core) ReceiveMerged(now int64, from membership.NodeID, boot membership.BootID, m *Replicate, ticket MergeTicket) {
	if ticket == c.phaseChanges {
		for i := range m.Batches {
			m.Batches[i].Chunk = Chunk{}
		}
	}
	c.Receive(now, from, boot, m)
}
