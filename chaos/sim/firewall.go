package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A filter is a fault that stops only some of a link's traffic.
type filter uint8

const (
	dropsPeerPort filter = 1 << iota
	dropsGossip
	dropsLargePackets
	rejectsPeerPort

	dropsAll = dropsPeerPort | dropsGossip
)

func (w *world) filters(from, to *node, kinds filter) bool {
	return w.filtered[link{from, to}]&kinds != 0
}

// filter begins a fault. If a link drops large packets, a large frame of checks soon blocks its connection for a while.
func (w *world) filter(l link, f filter) {
	w.filtered[l] = f
	if f != dropsLargePackets {
		return
	}
	blocked := w.between(0, 2*s)
	w.after(blocked, func() { w.filtered[l] |= dropsPeerPort })
	w.after(blocked+1200*ms, func() { w.filtered[l] &^= dropsPeerPort })
}

// linked reports whether the peer port works between two nodes, in both directions.
func (w *world) linked(a, b *node) bool {
	works := func(from, to *node) bool { return !w.cut[link{from, to}] && !w.filters(from, to, ^dropsGossip) }
	return works(a, b) && works(b, a)
}

// isLarge reports whether a message may need a full packet.
func isLarge(m transfer.Message) bool {
	switch m := m.(type) {
	case *transfer.Relay:
		return isLarge(m.Message)
	case *transfer.Probe, *transfer.ProbeReply:
		return true
	}
	return slices.ContainsFunc(chunksOf(m), func(chunk *transfer.Chunk) bool { return len(chunk.Entries) > 0 })
}

// component returns the nodes to which any path leads from a node, including that node.
func (w *world) component(from *node, connects func(a, b *node) bool) []*node {
	found := []*node{from}
	for i := 0; i < len(found); i++ {
		for _, n := range w.nodes {
			if connects(found[i], n) && !slices.Contains(found, n) {
				found = append(found, n)
			}
		}
	}
	return found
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
