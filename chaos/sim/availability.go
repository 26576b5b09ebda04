package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/ring"
)

const sampleEvery = 20 * ms

// availability measures how long partitions have no owner, and how often the ring changes.
type availability struct {
	w *world
	// callers are the nodes whose checks must find an owner. If there are none, it is enough that any node decides.
	callers func() []*node

	since      map[int]int64 // when each partition that has no owner lost it
	longest    int64         // time without an owner
	lastOutage int64         // when a partition last had no owner

	rings       map[*node]*ring.Ring
	ringChanged map[*node]int64
}

func (w *world) watchAvailability() *availability {
	a := &availability{
		w: w, callers: func() []*node { return nil },
		since: map[int]int64{}, rings: map[*node]*ring.Ring{}, ringChanged: map[*node]int64{},
	}
	w.every(sampleEvery, a.sample)
	return a
}

func (a *availability) sample() {
	w, callers := a.w, a.callers()
	for p := range w.cfg.Partitions {
		if slices.ContainsFunc(w.nodes, func(n *node) bool { return w.serves(n, p, callers) }) {
			delete(a.since, p)
			continue
		}
		if a.since[p] == 0 {
			a.since[p] = w.now
		}
		a.longest = max(a.longest, w.now-a.since[p])
		a.lastOutage = w.now
	}
	for _, n := range w.nodes {
		if n.up && (a.rings[n] == nil || a.rings[n].Fingerprint() != n.core.Ring().Fingerprint()) {
			a.rings[n], a.ringChanged[n] = n.core.Ring(), w.now
		}
	}
}

// serves reports whether a node decides for a partition, and all the callers send their checks to it and reach it.
func (w *world) serves(n *node, p int, callers []*node) bool {
	fails := func(caller *node) bool { return caller.core.Partition(p).Owner != n.id || !w.linked(caller, n) }
	return n.decides(p) && !slices.ContainsFunc(callers, fails)
}
