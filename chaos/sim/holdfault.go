package sim

import (
	"fmt"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// PowerOff ends a machine for good and without a word: nothing refuses connections there.
func PowerOff(w *world) {
	if n := w.victim(); n != nil {
		w.powerOff(n)
	}
}

func (w *world) powerOff(nodes ...*node) {
	w.loses(nodes...)
	for _, n := range nodes {
		w.happened("%s loses power", n.id)
		n.stop()
		n.dark = true
	}
}

// CrashWithStandby kills an owner and the node with the replica of one of its partitions.
// Unlike CrashBoth it needs no disks.
func CrashWithStandby(w *world) {
	p := w.rand.IntN(w.cfg.Partitions)
	if n, standby := w.holder(p), w.standby(p); n != nil && standby != nil {
		w.crash(n)
		w.crash(standby)
	}
}

// CrashAtPull lets a node join, and kills the first owner that it pulls, just before that hears of it.
func CrashAtPull(w *world) { w.atMove(true, func(_, old *node) { w.crash(old) }) }

// CrashUnasked lets a node join whose questions do not get to one owner. That decides on, and then crashes.
func CrashUnasked(w *world) {
	w.atMove(false, func(joiner, old *node) {
		w.cut[link{joiner, old}] = true
		w.after(w.between(50*ms, 500*ms), func() {
			w.heal(link{joiner, old})
			w.crash(old)
		})
	})
}

// atMove lets a node join, and calls hit when that first asks an owner for a partition, or pulls one.
func (w *world) atMove(pull bool, hit func(joiner, old *node)) {
	Join(w)
	joiner := w.nodes[len(w.nodes)-1]
	w.spy = func(from, to *node, m transfer.Message) {
		acquire, ok := m.(*transfer.Acquire)
		if !ok || from != joiner || !to.running() {
			return
		}
		for _, a := range acquire.Asks {
			if a.Pull == pull && to.core.Phase(a.Partition) == owner.Holding {
				w.spy = nil
				hit(joiner, to)
				return
			}
		}
	}
}

// cutLink cuts one link for a time between low and high, each way or one.
func cutLink(low, high int64, both bool) Fault {
	return func(w *world) {
		a, b := w.pair()
		lasts := w.between(low, high)
		w.splitFor(lasts, fmt.Sprintf("nothing gets from %s to %s for %d ms (or back: %v)", a.id, b.id, lasts/ms, both), func(x, y *node) bool {
			return x == a && y == b || both && x == b && y == a
		})
	}
}
