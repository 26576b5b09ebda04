package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	batchMost    = 512     // counters in a batch
	batchesAhead = 2       // batches on their way for one partition
	batchAgain   = 10 * ms // without an acknowledgement
	// A standby that says nothing at all for so long, which is as long as so many ticks of
	// this node, is replaced: a paused one would hold up every reply. If this node had no
	// ticks, it was the one that stood still.
	silentAfter = 40 * ms
	silentTicks = 4
	// A standby that talks has much to do. To replace it would give it, and another, more to
	// do. But not to acknowledge for so long is silence, too.
	slowAfter = 10 * silentAfter
	// unhurriedTrips is how many round trips are added to silentAfter for a partition that is not
	// hurried. An overloaded node answers slowly, and often stalls for several round trips, for example
	// to collect garbage. Replacing it would leave its partitions without a complete replica for a while.
	unhurriedTrips = 8
	// fitAgain is how soon a standby that was silent, and talks again, is one again. Not at
	// once: it may come and go, and each time it would be sent everything anew.
	fitAgain = 200 * ms
	// bulkAgain is how long an answer of many counters, or an acknowledgement of them, may
	// take when the other talks: what is repeated makes it slower still.
	bulkAgain = 200 * ms
)

// SendReplies lets replies go that wait, each of them once: see Core.Charge.
type SendReplies struct{ Replies []Reply }

func (SendReplies) action() {}

// replica is the one that a holder has elsewhere.
type replica struct {
	to       membership.NodeID // empty when there is nobody
	boot     membership.BootID
	stream   uint64
	heard    int64 // when it last acknowledged, or had nothing to
	resent   int64 // see retransmitSlowly
	ticks    int   // at which it was found quiet, in a row
	listed   bool  // the partition is in Core.unacked
	snapshot snapshot
}

// busy says that the standby owes an acknowledgement.
func (c *Core) busy(p int) bool {
	r := &c.parts[p].replica
	return r.to != "" && (r.snapshot.step == sending || len(c.ledgers[p].sent) > 0)
}

// appoint sees to it that a holder has its replica at the right node.
func (c *Core) appoint(p int) {
	to := c.standby(p)
	var boot membership.BootID
	if m := c.view.find(to); m != nil {
		boot = m.Boot
	}
	if r := &c.parts[p].replica; r.to == to && r.boot == boot || c.changesHands(p) {
		return
	}
	c.retire(p)
	if to == "" {
		return
	}
	c.streams++
	r := &c.parts[p].replica
	r.to, r.boot, r.stream, r.heard = to, boot, c.streams, c.now
	c.ledgers[p].open()
	c.pump(p)
}

// retire ends a stream of batches. No reply waits any more.
func (c *Core) retire(p int) {
	r := &c.parts[p].replica
	if r.to == "" {
		return
	}
	if r.snapshot.step == sending {
		c.endSnapshot(r.to)
	}
	*r = replica{listed: r.listed, snapshot: snapshot{queued: r.snapshot.queued}}
	c.sendReplies(c.ledgers[p].close())
}

// changesHands says that a partition is to be another's soon, and has a standby until
// then: its new owner is about to take all counters, and needs no replica of them.
func (c *Core) changesHands(p int) bool {
	owns, m := c.view.owner(p), c.view.find(c.parts[p].replica.to)
	return owns != "" && owns != c.cfg.Self.ID && m != nil && m.Boot == c.parts[p].replica.boot && !m.gone(c.now) && c.now >= m.unfit
}

func (c *Core) sendReplies(replies []Reply) {
	if len(replies) > 0 {
		c.do(SendReplies{replies})
	}
}

// appointMissing looks for standbys where one refused because it held, too: it may not hold
// any more.
func (c *Core) appointMissing() {
	for p := range c.parts {
		if pt := &c.parts[p]; pt.phase == owner.Holding && pt.replica.to == "" {
			c.appoint(p)
		}
	}
}

// standby is the node that would own the partition if this one died: the owner in the
// ring without this node, and without those that were silent. It is empty when there is
// none.
func (c *Core) standby(p int) membership.NodeID {
	if c.view.standbys == nil {
		c.view.standbys = c.cfg.Ring(slices.DeleteFunc(slices.Clone(c.view.owners), func(id membership.NodeID) bool {
			return id == c.cfg.Self.ID || c.now < c.view.find(id).unfit
		}))
	}
	return ownerIn(c.view.standbys, p)
}

// pump sends what the standby should have.
func (c *Core) pump(p int) {
	r, k := &c.parts[p].replica, &c.ledgers[p]
	if r.to == "" {
		return
	}
	if !c.busy(p) {
		r.heard = c.now
	}
	c.advanceSnapshot(p)
	for b, ok := k.batch(c.now); ok; b, ok = k.batch(c.now) {
		c.sendBatch(p, &b)
	}
	if !c.busy(p) {
		return
	}
	c.arm(c.now + batchAgain)
	if !r.listed {
		r.listed = true
		c.unacked = append(c.unacked, p)
	}
}

func (c *Core) sendBatch(p int, b *batch) {
	r := &c.parts[p].replica
	entries, n := c.exportThese(p, b.ids)
	if n < len(b.ids) {
		c.ledgers[p].cut(b.number, n)
	}
	c.batches.add(r.to, Batch{Partition: p, Stream: r.stream, Number: b.number, Chunk: Chunk{Entries: entries}})
}

// retransmit sends again what was not acknowledged, and replaces silent standbys.
func (c *Core) retransmit() {
	list := c.unacked
	c.unacked, c.retransmitting = c.retransmitting[:0], list
	for _, p := range list {
		r := &c.parts[p].replica
		switch r.listed = false; {
		case !c.busy(p):
		case c.canWait(p):
			c.retransmitSlowly(p)
		case c.silent(p):
			c.replaceStandby(p)
		default:
			c.resend(p)
			c.pump(p)
		}
	}
}

// silent counts a tick without an acknowledgement, and reports whether the partition's standby
// should be replaced. The time that a message and its answer are in transit does not count.
func (c *Core) silent(p int) bool {
	r := &c.parts[p].replica
	if !c.quiet(r.to, r.heard, batchAgain, slowAfter) {
		r.ticks = 0
		return false
	}
	r.ticks++
	trip, _ := c.roundTrips(r.to)
	silence := silentAfter + trip
	if !c.hurried(p) {
		silence = silentAfter + unhurriedTrips*trip
	}
	return r.ticks >= silentTicks && c.quiet(r.to, r.heard, silence, slowAfter+trip)
}

// hurried reports whether a delay of the partition's standby does harm, because the replica is
// incomplete or a reply is waiting for it.
func (c *Core) hurried(p int) bool {
	return c.parts[p].replica.snapshot.step != sent || c.ledgers[p].repliesWait()
}

// roundTrips returns how long a node has recently taken to answer heartbeats.
func (c *Core) roundTrips(id membership.NodeID) (longest, latest int64) {
	if m := c.view.find(id); m != nil {
		return m.trip, m.latestTrip
	}
	return 0, 0
}

// replaceStandby takes another standby for one that is silent, for all partitions that have
// replicas there. A released partition needs none: it is on its way itself.
func (c *Core) replaceStandby(p int) {
	pt := &c.parts[p]
	if m := c.view.find(pt.replica.to); m != nil && c.now >= m.unfit {
		m.unfit, m.slow = c.now+refusedFor, m.heard > pt.replica.heard
		c.view.standbys, c.changed = nil, true
	}
	if pt.phase == owner.Holding {
		c.appoint(p)
	} else {
		c.retire(p)
	}
}

// hears takes note that a member has said something.
func (c *Core) hears(m *member) {
	m.heard = c.now
	if m.unfit > c.now+fitAgain && !m.slow {
		m.unfit = c.now + fitAgain
		c.arm(m.unfit)
	}
}

// resend repeats the batches and the part of a snapshot whose acknowledgements are overdue. It allows
// for the round trip, because a busy or distant standby would otherwise get everything several times.
func (c *Core) resend(p int) {
	r, k := &c.parts[p].replica, &c.ledgers[p]
	trip, latest := c.roundTrips(r.to)
	hurried := c.hurried(p)
	if hurried {
		trip = latest // the longest round trip stays high for seconds after a pause
	}
	late := func(b *batch) bool {
		due := b.at + trip
		if hurried && b.at == b.left {
			due = b.at // the first repeat: if the batch was lost, a check has no round trip to spare
		}
		return c.quiet(r.to, due, batchAgain, 3*batchAgain)
	}
	for b := k.overdue(late, c.now); b != nil; b = k.overdue(late, c.now) {
		c.sendBatch(p, b)
	}
	if c.quiet(r.to, r.snapshot.left+trip, batchAgain, bulkAgain) {
		r.snapshot.part = 0
	}
}

// quiet says that a node has said nothing for so long since a moment, or that,
// if it did talk, the longer time has passed.
func (c *Core) quiet(id membership.NodeID, since, silence, longer int64) bool {
	heard := since
	if m := c.view.find(id); m != nil {
		heard = max(since, m.heard)
	}
	return c.now >= heard+silence || c.now >= since+longer
}

// handleReplicateReply takes acknowledgements.
func (c *Core) handleReplicateReply(from membership.NodeID, boot membership.BootID, m *ReplicateReply) {
	for _, e := range m.Receipts {
		if e.Partition < 0 || e.Partition >= len(c.parts) {
			continue
		}
		r := &c.parts[e.Partition].replica
		switch {
		case r.to != from || r.boot != boot || r.stream != e.Stream:
			continue
		case e.Refused:
			c.retire(e.Partition) // two hold; until that is sorted out there is no standby
			continue
		}
		r.heard = c.now
		if r.snapshot.part != 0 && e.Number == r.snapshot.part {
			c.snapshotAcked(e.Partition)
		} else {
			c.sendReplies(c.ledgers[e.Partition].acked(e.Number))
		}
		c.pump(e.Partition)
	}
}
