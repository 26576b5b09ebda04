package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// shutdownDelay is how long a stopping node goes on answering before it leaves.
const shutdownDelay = 700 * ms

// stopWithFullDisks stops all nodes gracefully, and starts them again. Some disks are full, including that
// of the last node to get its signal, which stands in first.
func stopWithFullDisks(w *world) {
	stop := w.now + start
	all := w.upNodes()
	w.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	full := 1 + w.rand.IntN(len(all)-1)
	w.happened("all stop, %d of them with full disks", full)
	for i, n := range all {
		n.diskFull = i < full
		signal := 500 * ms
		if i > 0 {
			signal = w.between(0, signal)
		}
		w.after(signal, n.shutDown)
	}
	w.when(func() bool { return allDown(all) }, func() {
		for _, n := range all {
			n.diskFull = false
		}
		w.after(500*ms, func() { blackout{}.end(w, all, stop) })
	})
}

// shutDown stops a node as internal/node does. Unlike leave, it lets the node stand in.
func (n *node) shutDown() {
	n.w.note("%d %s: shuts down\n", n.w.now, n.id)
	n.write()
	n.core.Drain(n.clock())
	n.perform()
	if n.w.cfg.flaw != noStepDown {
		n.stepDownIfDiskFails()
	}
	n.later(shutdownDelay, n.outlast)
}

func (n *node) stepDownIfDiskFails() {
	if n.writer.failing && slices.ContainsFunc(n.core.StandsInFor(), n.w.canWrite) {
		n.core.StepDown(n.clock())
		n.perform()
		return
	}
	n.later(50*ms, n.stepDownIfDiskFails)
}

// canWrite makes a member write, and reports whether its disk works as far as the member knows.
func (w *world) canWrite(member transfer.Record) bool {
	n := w.node(member.ID)
	if !n.up {
		return false
	}
	n.write()
	return !n.writer.failing
}

// outlast leaves when no other stopping node needs this one any more.
func (n *node) outlast() {
	if !n.core.Drained() || n.core.Acquiring() > 0 || n.mayHaveToRelieve() || len(n.core.StandsInFor()) > 0 {
		n.later(20*ms, n.outlast)
		return
	}
	n.core.StayAsIs()
	n.depart(n.boots, n.w.now+15*s)
}

// mayHaveToRelieve reports whether this node's disk works, and no serving owner has written its partitions.
func (n *node) mayHaveToRelieve() bool {
	if n.writer.failing || n.w.cfg.flaw == noStepDown {
		return false
	}
	owners := slices.DeleteFunc(n.core.Receivers(), func(r transfer.Record) bool { return r.State != membership.Serving })
	hasWritten := func(r transfer.Record) bool { return n.w.node(r.ID).core.Acquiring() == 0 && n.w.canWrite(r) }
	return len(owners) > 0 && !slices.ContainsFunc(owners, hasWritten)
}
