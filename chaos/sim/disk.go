package sim

import (
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// page is a partition as a node's disk has it.
type page struct {
	at      int64 // by the node's clock
	wrote   int64 // in virtual time
	entries []owner.Entry
	// whole says that nothing was missing when it was written; in a replica, no more than a
	// standby may lack.
	whole, replica bool
}

// diskWriter is what a process knows about its disk.
type diskWriter struct {
	copies  map[int][]page // by partition: handed off, and not written yet
	failing bool           // the latest write failed

	flushAsked   int64 // when the process asked other nodes to write; 0: not yet
	flushPending int   // how many of them have not answered
}

// mostPages is how many pages of a partition a disk keeps. A real one has earlier ones for a
// while, too.
const mostPages = 3

// startDisk begins the rounds of a process. Those of different nodes are not in step.
func (n *node) startDisk() {
	n.writer = diskWriter{}
	if every := n.w.cfg.Disk; every > 0 {
		n.later(n.w.between(1, every), n.round)
	}
}

func (n *node) round() {
	n.write()
	n.later(n.w.cfg.Disk, n.round)
}

// write puts all counters that a node has on its disk.
func (n *node) write() {
	for p := range n.w.cfg.Partitions {
		n.writePartition(p)
	}
}

func (n *node) writePartition(p int) {
	pages := n.writer.copies[p]
	if part := n.core.Partition(p); part.Phase != owner.None || part.Copied {
		pages = append(pages, n.page(p, part))
	}
	if len(pages) == 0 {
		return
	}
	n.writer.failing = n.diskFull
	if n.diskFull {
		return
	}
	delete(n.writer.copies, p)
	pages = append(n.disk[p], pages...)
	n.disk[p] = pages[max(0, len(pages)-mostPages):]
}

// page copies a partition from the table.
func (n *node) page(p int, part transfer.Partition) page {
	pg := page{at: n.clock(), wrote: n.w.now}
	pg.replica = part.Phase == owner.None && n.w.standby(p) == n
	pg.whole = part.Phase == owner.Holding || pg.replica || part.Phase == owner.Released && n.w.holder(p) == nil
	for from, done := owner.Cursor(0), false; !done; {
		var some []owner.Entry
		some, from, done = n.table.Export(p, pg.at, from, 100)
		for i := range some {
			some[i].Reports, some[i].Tallied = nil, 0 // the files have neither
		}
		pg.entries = append(pg.entries, some...)
	}
	return pg
}

// handedOff copies a partition that another node has taken over, for the next write.
func (n *node) handedOff(p int) {
	if n.w.cfg.Disk == 0 || n.w.cfg.flaw == noCopies {
		return
	}
	if n.writer.copies == nil {
		n.writer.copies = map[int][]page{}
	}
	n.writer.copies[p] = append(n.writer.copies[p], n.page(p, transfer.Partition{Phase: owner.Released}))
}

// flushTime is how long a leaving node waits for the disks of other nodes.
const flushTime = 5 * s

// receiversHaveWritten reports whether a drained node may leave, as far as disks are concerned. The first call asks
// the nodes that have its counters to write them.
func (n *node) receiversHaveWritten() bool {
	w, writer := n.w, &n.writer
	if w.cfg.Disk == 0 || w.cfg.flaw == noFlush {
		return true
	}
	if writer.flushAsked == 0 {
		writer.flushAsked = w.now
		for _, r := range n.core.Receivers() {
			n.askToFlush(w.node(r.ID))
		}
	}
	return writer.flushPending == 0 || w.now >= writer.flushAsked+flushTime
}

func (n *node) askToFlush(other *node) {
	w, run := n.w, n.boots
	n.writer.flushPending++
	answer := func() {
		if n.boots == run {
			n.writer.flushPending--
		}
	}
	w.after(w.between(1*ms, 30*ms), func() {
		switch {
		case other == nil || !other.up: // the connection is refused
			answer()
		case w.touch(n, other):
			other.write()
			answer()
		}
	})
}

// standby is the node that has everything of a partition beside its holder.
func (w *world) standby(p int) *node {
	if h := w.holder(p); h != nil {
		if part := h.core.Partition(p); part.Seeded {
			return w.node(part.Standby)
		}
	}
	return nil
}

// read gives the core what the disk has.
func (n *node) read() {
	n.restoreShares()
	for p := range n.w.cfg.Partitions {
		for _, pg := range n.disk[p] {
			entries := append([]owner.Entry(nil), pg.entries...) // the core changes them
			for i := range entries {
				entries[i].Origin = owner.Copied
			}
			n.core.Keep(n.clock(), p, pg.at, entries)
		}
	}
	n.perform()
}

// finish ends a process in order: what it has left goes to its disk.
func (n *node) finish() {
	if n.w.cfg.Disk > 0 {
		n.write()
		n.saveShares()
	}
	n.stop()
}

// saveShares and restoreShares do what package disk does with its fallback file.
func (n *node) saveShares() {
	if n.diskFull {
		return
	}
	entries, _, _ := n.gateway.shares.Export(0, n.clock(), 0, len(n.w.keys))
	n.savedShares = page{at: n.clock(), entries: entries}
}

func (n *node) restoreShares() {
	now := n.clock()
	for _, e := range n.savedShares.entries {
		if !e.Age(min(n.savedShares.at, now), now) {
			continue
		}
		if err := n.gateway.shares.Import(0, now, []owner.Entry{e}); err != nil {
			n.w.wrong("%s cannot restore a share: %v", n.id, err)
		}
	}
	n.savedShares = page{}
}
