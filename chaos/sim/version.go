package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Reinstall restarts a node with a version that knows no marks, or again with this version.
func Reinstall(w *world) {
	if n := w.victim(); n != nil {
		w.reinstall(n)
	}
}

func (w *world) reinstall(n *node) {
	w.happened("%s is reinstalled; it knew marks: %v", n.id, !n.unmarked)
	n.reinstalled = true
	w.refunds.withoutMarks = true
	n.leave()
	w.again(n, n.boots)
}

// Rollback has three nodes run a version without marks for a while, and then stops all nodes. No refunds come
// meanwhile, so the only marks are the stale ones on the disks.
func Rollback(w *world) {
	for i := range int64(6) {
		w.after(i*600*ms, func() {
			if n := w.nodes[i%3]; n.running() {
				w.reinstall(n)
			}
		})
	}
	w.after(600*ms, func() { w.noRefunds = true })
	w.after(4500*ms, func() {
		for _, n := range w.nodes {
			n.slow = false // a disk that is read late is another fault
		}
		blackout{}.happen(w)
	})
}

// level returns the level that the node announces.
func (n *node) level() uint8 {
	if n.older || n.unmarked {
		return level.Minimum
	}
	return level.Current
}

// showVersions tells the running nodes whether one of them knows no marks, as gossip would.
func (w *world) showVersions() {
	older := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.up && n.unmarked })
	for _, n := range w.nodes {
		if n.running() {
			n.table.SetOlderMember(n.clock(), older)
		}
	}
}

// sentWithoutMarks does to a message what its receiver does if the sender knows no marks.
func sentWithoutMarks(m transfer.Message) {
	for _, chunk := range chunksOf(m) {
		chunk.SinceOlder = 1
		setOrigin(chunk.Entries, owner.Firsthand)
	}
}

func setOrigin(entries []owner.Entry, from owner.Origin) {
	for i := range entries {
		entries[i].Origin = from
	}
}

// withoutMarks returns the entries as a version without marks reads them.
func withoutMarks(entries []owner.Entry) []owner.Entry {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].Mark = limit.Mark{}
	}
	return entries
}

func chunksOf(m transfer.Message) (chunks []*transfer.Chunk) {
	switch m := m.(type) {
	case *transfer.Replicate:
		for i := range m.Batches {
			chunks = append(chunks, &m.Batches[i].Chunk)
		}
	case *transfer.AcquireReply:
		for i := range m.Answers {
			chunks = append(chunks, &m.Answers[i].Chunk)
		}
	}
	return chunks
}
