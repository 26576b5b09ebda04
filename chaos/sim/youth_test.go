package sim

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/owner/transfer"
)

// release starts some nodes, up to the given time apart.
func (w *world) release(nodes int, apart int64) []*node {
	for range nodes {
		Join(w)
		w.pass(w.between(0, apart))
	}
	return w.nodes[len(w.nodes)-nodes:]
}

// crashingRelease adds nodes to a cluster of the given age. They crash together three times, and keep their names.
func crashingRelease(age int64, nodes int, apart int64) func(*world) {
	return func(w *world) {
		w.pass(age)
		bad := w.release(nodes, apart)
		for range 3 {
			w.pass(w.between(500*ms, 3*s))
			for _, n := range bad {
				n.stop()
			}
			w.pass(w.between(200*ms, 2*s))
			for _, n := range bad {
				n.join()
			}
		}
	}
}

func TestACrashingReleaseLosesNothing(t *testing.T) {
	tell(t, map[string]story{
		"old nodes":         {nodes: 3, happen: crashingRelease(65*s, 3, 5*s)},
		"nodes seconds old": {nodes: 2, noSplitWait: true, happen: crashingRelease(2*s, 2, 0)},
		"one older node":    {nodes: 1, noSplitWait: true, happen: crashingRelease(2*s, 3, 3*s)},
		"zones":             {nodes: 3, zones: 3, happen: crashingRelease(2*s, 3, s)},
	})
}

// requireUsualStandbys checks that every replica is where it would be if all nodes had the same age.
func (w *world) requireUsualStandbys() {
	for p := range w.cfg.Partitions {
		holder := w.holder(p)
		r := holder.core.Ring()
		if part := holder.core.Partition(p); part.Standby != r.Nodes()[r.Standby(p)] {
			w.wrong("the replica of partition %d is at %s", p, part.Standby)
		}
	}
}

func startTogether(w *world) {
	w.requireUsualStandbys()
	w.pass(s) // until the first charges have been flushed
	w.spy = func(from, _ *node, m transfer.Message) {
		if batches, ok := m.(*transfer.Replicate); ok && len(batches.Batches) > 0 {
			w.wrong("%s moves a replica", from.id)
		}
	}
	w.pass(65 * s)
}

func growUp(w *world) {
	w.pass(2 * s)
	young := w.release(3, 0)
	w.pass(58 * s)
	for p := range w.cfg.Partitions {
		holder, standby := w.holder(p), w.standby(p)
		if slices.Contains(young, holder) && slices.Contains(young, standby) {
			w.wrong("both copies of partition %d are on young nodes", p)
		}
		for _, gateway := range w.nodes {
			asked := gateway.gateway.rings.Nodes(p, gateway.clock(), false)
			if !slices.Contains(asked, standby.id) {
				w.wrong("%s would not find the replica of partition %d", gateway.id, p)
			}
		}
	}
	w.pass(6 * s)
	w.requireUsualStandbys()
}

func TestOnlyYoungOwnersPreferOlderNodes(t *testing.T) {
	tell(t, map[string]story{
		"nodes that start together": {nodes: 4, happen: startTogether},
		"after the first minute":    {nodes: 2, happen: growUp},
	})
}
