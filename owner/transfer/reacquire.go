package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A holder whose fence has closed acquires its partitions again. Usually no other node has decided meanwhile, so the
// replicas have no charge that the holder lacks. Copying them all would keep the nodes so busy that more fences could close,
// which would cause more copying. So a replica node that can prove that its copy has nothing new sends only its tallies.

// A tenure records how this node became the holder of a partition. It lasts until the counters are handed off.
type tenure struct {
	attempt   uint64    // of the round; 0 if there is no tenure
	collected []process // the members whose copies the round has received in full
	skipped   []process // the members that the round has given up on
}

// A process is one run of a member.
type process struct {
	node membership.NodeID
	boot membership.BootID
}

func (r *round) tenure() tenure {
	t := tenure{attempt: r.attempt}
	for i := range r.sources {
		s := &r.sources[i]
		switch {
		case s.skipped:
			t.skipped = append(t.skipped, process{s.node, s.boot})
		case s.whole:
			t.collected = append(t.collected, process{s.node, s.boot})
		}
	}
	return t
}

// firstAttempt is the number of a node's first attempt, so no round comes before it.
const firstAttempt = 1

// knownBefore returns [Ask].KnownBefore for a source of a partition's round.
func (pt *partition) knownBefore(s *source) uint64 {
	asked := process{s.node, s.boot}
	switch {
	case pt.round.merging, pt.tenure.attempt == 0, slices.Contains(pt.tenure.skipped, asked):
		return 0
	case slices.Contains(pt.tenure.collected, asked):
		return pt.tenure.attempt + 1
	}
	return firstAttempt
}

// A soleSender is the only process that has added counters to this node's copy of a partition since one of that
// process's rounds asked for the copy. The zero value means that there is no such process.
type soleSender struct {
	process
	since uint64 // the attempt of that round; 0 if the process has sent the whole copy
}

func (s *soleSender) is(id membership.NodeID, boot membership.BootID) bool {
	return s.process == process{id, boot}
}

// noteRounds records that a member's new rounds will collect what this node has so far. It ignores a repeated
// or overtaken question, because the round of such a question may have ended long ago.
func (c *Core) noteRounds(from membership.NodeID, boot membership.BootID, asks []Ask) {
	m := c.view.find(from)
	if m == nil || m.Boot != boot {
		return
	}
	known := m.latestAttempt
	for _, a := range asks {
		if a.Attempt <= known || a.Partition < 0 || a.Partition >= len(c.parts) {
			continue
		}
		m.latestAttempt = max(m.latestAttempt, a.Attempt)
		pt := &c.parts[a.Partition]
		if a.From == 0 && pt.phase != owner.Acquiring && !pt.soleSender.is(from, boot) {
			pt.soleSender = soleSender{process{from, boot}, a.Attempt}
		}
	}
}

// noteBatch records who adds counters to this node's copy.
func (pt *partition) noteBatch(from membership.NodeID, boot membership.BootID) {
	switch {
	case pt.phase == owner.None:
		pt.soleSender = soleSender{process: process{from, boot}}
	case !pt.soleSender.is(from, boot):
		pt.soleSender = soleSender{}
	}
}

// hasNothingNew reports whether the asking node already has every charge in this node's replica.
func (c *Core) hasNothingNew(from membership.NodeID, boot membership.BootID, a Ask) bool {
	pt := &c.parts[a.Partition]
	if pt.phase != owner.Replica || a.From != 0 || c.unread(a.Partition) {
		return false
	}
	// The holder may not know that this replica was dropped meanwhile. A full pull makes it send a new snapshot.
	if !pt.complete && c.isStandby(a.Partition) {
		return false
	}
	return pt.soleSender.is(from, boot) && pt.soleSender.since < a.KnownBefore
}

// exportTallied returns the counters that have a tally. It reports false if they do not fit into one chunk.
func (c *Core) exportTallied(p int) (_ Chunk, ok bool) {
	ids := c.cfg.Store.Tallied(p)
	entries, exported := c.exportThese(p, ids)
	fits := exported == len(ids) && weight(entries) <= c.cfg.Chunk
	return Chunk{Entries: entries}, fits
}
