package transfer

import "github.com/ringlimit/ringlimit/membership"

const (
	batchMost    = 512     // counters in a batch
	batchesAhead = 2       // batches on their way for one partition
	batchAgain   = 10 * ms // without an acknowledgement
	// unhurriedAgain replaces batchAgain if no reply waits. A busy standby is often a few ticks late, and a repeat
	// makes it busier. It is below unhurriedAfter, so that a lost batch does not look like a stall.
	unhurriedAgain = 30 * ms
	// bulkAgain is how long a message with many counters may go unanswered while the other node sends
	// anything at all. Repeating such a message would slow that node down further.
	bulkAgain = 200 * ms
)

// replica is the holder's state of a partition's replication.
//
// A batch carries the whole state of its counters, and a new owner asks every member. So a charge is safe once
// any other node has confirmed it, even if that node has none of the partition's other counters.
type replica struct {
	to       membership.NodeID // the standby; empty if there is none
	boot     membership.BootID
	index    int // where the standby was last found in the view
	stream   uint64
	snapshot snapshot
	backup   bool // the stream carries a backup; see backUp

	recipient membership.NodeID // gets the batches: the standby or a substitute
	diverted  uint64            // the number of the latest batch that went to a substitute
	refusals  refusals

	checksSent uint64 // where the checks of the next batch begin; see Store.ExportChecks

	heard  int64 // when the recipient last answered, or owed no answer
	resent int64 // see retransmitSlowly
	ticks  int   // consecutive ticks at which the recipient was quiet
	listed bool  // the partition is in Core.unacked
}

// busy reports whether the recipient owes a confirmation.
func (c *Core) busy(p int) bool {
	r := &c.parts[p].replica
	return r.to != "" && (r.snapshot.step == sending || len(c.ledgers[p].sent) > 0)
}

// seeded reports whether the standby has a complete replica. A replica in this node's zone counts only if
// there is no other zone.
func (c *Core) seeded(p int) bool {
	r := &c.parts[p].replica
	return r.snapshot.step == sent && c.failsSeparately(r.to)
}

// replicaSuffices reports whether the standby has every confirmed charge and will get the next ones, so that
// copies on other nodes are unnecessary.
func (c *Core) replicaSuffices(p int) bool {
	r := &c.parts[p].replica
	unconfirmed := c.ledgers[p].sent
	substituteMayConfirm := len(unconfirmed) > 0 && unconfirmed[0].number <= r.diverted
	return c.seeded(p) && c.standbyAvailable(p) && !substituteMayConfirm
}

// retire stops replicating a partition, and sends the waiting replies. Either another holder has their
// charges, or there is no node that could confirm them.
func (c *Core) retire(p int) {
	if c.Guarded(p) {
		c.endStream(p)
		c.setBlocked(p, false)
		for _, reply := range c.ledgers[p].close() {
			c.sendReply(reply)
		}
	}
}

// endStream forgets the standby. Its later confirmations are ignored.
func (c *Core) endStream(p int) {
	c.suspendSnapshot(p)
	r := &c.parts[p].replica
	*r = replica{listed: r.listed, snapshot: snapshot{queued: r.snapshot.queued}}
}

// pump sends the partition's next batches, and the next part of its snapshot.
func (c *Core) pump(p int) {
	r, k := &c.parts[p].replica, &c.ledgers[p]
	if r.to == "" {
		return
	}
	if !c.busy(p) {
		r.heard, r.ticks = c.now, 0
	}
	to, available := c.chooseRecipient(p)
	c.setBlocked(p, !available)
	if to != r.recipient {
		c.divert(p, to)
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

func (c *Core) pumpAll() {
	for p := range c.parts {
		c.pump(p)
	}
}

// divert sends the unconfirmed batches to a recipient. They keep their numbers, so the first confirmation
// counts, whichever node sends it.
func (c *Core) divert(p int, to membership.NodeID) {
	r := &c.parts[p].replica
	r.recipient, r.heard, r.ticks = to, c.now, 0
	c.repeatBatches(p, func(*batch) bool { return true })
}

func (c *Core) sendBatch(p int, b *batch) {
	r := &c.parts[p].replica
	entries, n := c.exportThese(p, b.ids)
	if n < len(b.ids) {
		c.ledgers[p].cut(b.number, n)
	}
	if r.recipient != r.to {
		r.diverted = max(r.diverted, b.number)
	}
	chunk := Chunk{Entries: entries}
	chunk.Checks, r.checksSent = c.cfg.Store.ExportChecks(p, r.checksSent)
	c.batches.add(r.recipient, Batch{Partition: p, Stream: r.stream, Number: b.number, Chunk: chunk})
}

// retransmit repeats what has not been confirmed, and notices recipients that have stalled.
func (c *Core) retransmit() {
	list := c.unacked
	c.unacked, c.retransmitting = c.retransmitting[:0], list
	for _, p := range list {
		r := &c.parts[p].replica
		r.listed = false
		switch {
		case !c.busy(p):
		case c.stalled(r.recipient): // there is no substitute
			c.repeatBatches(p, func(b *batch) bool { return c.now-b.at >= heartbeatEvery })
			c.pump(p)
		case c.canWait(p):
			c.retransmitSlowly(p)
		case c.silent(p):
			c.beginStall(c.view.find(r.recipient))
		default:
			c.resend(p)
			c.pump(p)
		}
	}
}

// hurried reports whether a delay of the partition's batches does harm, because the replica is
// incomplete or a reply is waiting.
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

// resend repeats the batches and the part of a snapshot whose acknowledgements are overdue. It allows
// for the round trip, because a busy or distant standby would otherwise get everything several times.
func (c *Core) resend(p int) {
	r := &c.parts[p].replica
	trip, latest := c.roundTrips(r.recipient)
	hurried := c.hurried(p)
	if hurried {
		trip = latest // the longest round trip stays high for seconds after a pause
	} else {
		trip += c.Starvation() // the confirmation may be waiting to be read
	}
	late := func(b *batch) bool {
		due := b.at + trip
		if !hurried {
			return c.quiet(r.recipient, due, unhurriedAgain, bulkAgain)
		}
		if b.at == b.left {
			due = b.at // the first repeat: if the batch was lost, a check has no round trip to spare
		}
		return c.quiet(r.recipient, due, batchAgain, 3*batchAgain)
	}
	c.repeatBatches(p, late)
	silence := batchAgain
	if c.pacesSnapshot(&r.snapshot) {
		silence = bulkAgain // the standby is more likely busy than the part lost
	}
	if r.snapshot.step == sending && c.quiet(r.to, r.snapshot.left+trip, silence, bulkAgain) {
		r.snapshot.part = 0
	}
}

// repeatBatches sends the selected unconfirmed batches again, with their counters as they are now.
func (c *Core) repeatBatches(p int, selected func(*batch) bool) {
	var checksFrom uint64 // the first batch repeats all recent checks, because the recipient may lack any of them
	unconfirmed := c.ledgers[p].sent
	for i := range unconfirmed {
		if b := &unconfirmed[i]; selected(b) {
			b.at = c.now
			c.parts[p].replica.checksSent = checksFrom
			c.sendBatch(p, b)
			checksFrom = c.parts[p].replica.checksSent
		}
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

func (c *Core) handleReplicateReply(from membership.NodeID, boot membership.BootID, m *ReplicateReply) {
	sender := c.view.find(from)
	if sender == nil || sender.Boot != boot {
		return // it is a new process, whose zone is unknown
	}
	for _, confirmation := range m.Confirmations {
		if confirmation.Partition >= 0 && confirmation.Partition < len(c.parts) {
			c.takeConfirmation(sender, confirmation)
		}
	}
	if sender.stall.stage != confirming {
		c.endStall(sender)
	}
}

func (c *Core) takeConfirmation(from *member, confirmation Confirmation) {
	p := confirmation.Partition
	r, k := &c.parts[p].replica, &c.ledgers[p]
	if r.to == "" || r.stream != confirmation.Stream {
		return
	}
	if from.ID == r.recipient {
		r.heard, r.ticks = c.now, 0
	}
	if !confirmation.Refused {
		r.refusals.beats = 0
	}
	switch {
	case confirmation.Refused:
		c.takeRefusal(p, from.ID)
	case from.ID != r.to || from.Boot != r.boot:
		r.snapshot.addMissed(k.counters(confirmation.Number))
		k.acked(confirmation.Number, c.sendReply)
	case r.snapshot.part != 0 && confirmation.Number == r.snapshot.part:
		c.snapshotAcked(p)
	default:
		k.acked(confirmation.Number, c.sendReply)
	}
	c.pump(p)
}
