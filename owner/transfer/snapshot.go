package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// A snapshot brings a standby up to date, one part at a time, while batches carry the new charges. A new standby
// gets all counters of the partition. After a stall, the standby gets only the counters that it has missed.
type snapshot struct {
	step   snapshotStep
	load   int    // while it is being sent; see Core.load
	queued bool   // the partition is in Core.waiting
	part   uint64 // the number of the part in transit; 0 if it has yet to be sent
	left   int64  // when that part was sent

	former formerStandby

	// These are positions among the partition's check ids: up to where the standby has them, and will with the part in transit.
	checksAcked, checksSent uint64

	copied bool         // the standby has received every counter once
	from   owner.Cursor // until then, where the part in transit begins
	rest   Chunk        // and where the next part begins

	missed    []owner.ID        // the counters with charges that only a substitute has confirmed
	inTransit int               // how many of them, from the start, are in the part in transit
	unsent    map[owner.ID]bool // those that are not in any part yet
}

type snapshotStep uint8

const (
	pending snapshotStep = iota
	sending              // it is this partition's turn
	sent
)

// addMissed records counters that a substitute has confirmed in place of the standby.
func (s *snapshot) addMissed(ids []owner.ID) {
	if len(ids) == 0 {
		return
	}
	if s.unsent == nil {
		s.unsent = map[owner.ID]bool{}
	}
	for _, id := range ids {
		if !s.unsent[id] {
			s.unsent[id] = true
			s.missed = append(s.missed, id)
		}
	}
	if s.step == sent {
		s.step = pending
	}
}

// advanceSnapshot sends the next part when the last has arrived. A node is sent the
// snapshots of a few partitions at a time: more would hold up what replies wait for.
func (c *Core) advanceSnapshot(p int) {
	r := &c.parts[p].replica
	switch {
	case r.snapshot.step == sent:
	case !c.standbyAvailable(p):
		c.suspendSnapshot(p)
	case r.snapshot.step == pending && c.snapshotMayStart(p):
		c.startSnapshot(p)
	case r.snapshot.step == pending && !r.snapshot.queued:
		r.snapshot.queued = true
		c.waiting = append(c.waiting, p)
	}
	if r.snapshot.step == sending && r.snapshot.part == 0 {
		c.sendSnapshot(p)
	}
}

// suspendSnapshot gives the partition's turn to another partition, at the end of the event.
func (c *Core) suspendSnapshot(p int) {
	r := &c.parts[p].replica
	if r.snapshot.step == sending {
		r.snapshot.step = pending
		c.snapshots[r.to] -= r.snapshot.load
		c.freed = true
	}
}

// restartSnapshot sends all counters again, because some have arrived that were not charged here.
func (c *Core) restartSnapshot(p int) {
	c.suspendSnapshot(p)
	s := &c.parts[p].replica.snapshot
	*s = snapshot{queued: s.queued}
	c.pump(p)
}

// sendSnapshot sends the next part, or repeats the last one. A repeated part has a new number,
// because the counters may have changed meanwhile.
func (c *Core) sendSnapshot(p int) {
	r := &c.parts[p].replica
	r.snapshot.part, r.snapshot.left = c.ledgers[p].next(), c.now
	part := Batch{Partition: p, Stream: r.stream, Number: r.snapshot.part}
	if r.snapshot.copied {
		part.Chunk = c.exportMissed(p, &r.snapshot)
	} else {
		part.Chunk = c.exportNext(p, &r.snapshot)
		part.Completes = !part.Chunk.More && !r.backup
	}
	part.Chunk.Checks, r.snapshot.checksSent = c.cfg.Store.ExportChecks(p, r.snapshot.checksAcked)
	c.batches.add(r.to, part)
}

// exportNext returns the next part of a full copy. It leaves out the counters of rules that want no
// replicas, which travel only in a handoff.
func (c *Core) exportNext(p int, s *snapshot) Chunk {
	chunk := c.export(p, s.from)
	all := len(chunk.Entries)
	chunk.Entries = slices.DeleteFunc(chunk.Entries, func(e owner.Entry) bool { return algorithm.Slack(e.Rule.Spec) < 0 })
	if kept := len(chunk.Entries); kept < all {
		chunk.Counters, chunk.Names = chunk.Counters*kept/all, chunk.Names*kept/all // as a guess for the rest
	}
	s.rest = Chunk{Next: chunk.Next, More: chunk.More}
	return chunk
}

// exportMissed returns the next counters that the standby has missed.
func (c *Core) exportMissed(p int, s *snapshot) Chunk {
	entries, n := c.exportThese(p, s.missed[:min(len(s.missed), batchMost)])
	for _, id := range s.missed[:n] {
		delete(s.unsent, id)
	}
	s.inTransit = n
	return Chunk{Entries: entries}
}

// snapshotAcked records that the part in transit has arrived.
func (c *Core) snapshotAcked(p int) {
	s := &c.parts[p].replica.snapshot
	s.part = 0
	s.checksAcked = s.checksSent
	if s.copied {
		s.missed = s.missed[s.inTransit:]
	} else {
		s.from, s.copied = s.rest.Next, !s.rest.More
	}
	if s.copied && len(s.missed) == 0 {
		c.ledgers[p].setStrict(false)
		c.suspendSnapshot(p)
		*s = snapshot{step: sent, copied: true, queued: s.queued}
	}
}

// nextSnapshots begins with those whose turn has come.
func (c *Core) nextSnapshots() {
	c.freed = false
	c.waiting = slices.DeleteFunc(c.waiting, func(p int) bool {
		r := &c.parts[p].replica
		if r.to != "" && r.snapshot.step == pending && !c.snapshotMayStart(p) {
			return false
		}
		r.snapshot.queued = false
		c.pump(p)
		return true
	})
}
