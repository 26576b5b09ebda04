package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// merged is how long it takes at most until the owners have the counters of a node that moved to
// their cluster.
const merged = 1500 * ms

// carry resets the core and brings its counters back, as the driver does. Seeds are only labels in the
// simulation, so each counter stays in its partition.
func (n *node) carry() {
	n.w.expectMerge(n)
	now, former := n.clock(), n.table.Detach()
	n.core.Reset(now)
	for entries := range former.Drain(now, chunkSize) {
		_, p := n.w.locate(entries[0].Name)
		n.core.Carry(now, p, now, entries)
	}
}

// expectMerge checks that a node that moves to another cluster loses no counter: soon afterwards, the
// holder of each admits no more than the node's copy would. Other faults may lose counters, and have
// their own bounds.
func (w *world) expectMerge(n *node) {
	if !w.cfg.Carried {
		return
	}
	at := n.clock()
	for _, k := range w.keys {
		for _, e := range n.table.ExportThese(k.partition, at, []owner.ID{k.id}) {
			e.State.Log = slices.Clone(e.State.Log)
			state := e.Rule.Receive(e.State, at)
			w.after(merged, func() {
				holder := w.holder(k.partition)
				if holder == nil || holder.seed != n.seed {
					return // it is changing hands
				}
				// Clocks disagree about when a window ends.
				most := e.Rule.Peek(state, n.clock()+transit, 1).Remaining
				left := min(holder.remaining(k), e.Rule.Capacity())
				if left > most {
					w.wrong("%s may take %d at %s, but only %d by the counter that %s brought", k.name, left, holder.id, most, n.id)
				}
			})
		}
	}
}
