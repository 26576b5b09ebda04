package sim

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

// firstSeed is that of the cluster that a run begins with. It stands for the seed that comes from the
// secret, which a node takes while it sees no owner.
const firstSeed = 2

// Strangers begin a cluster of their own, whose counters lie elsewhere. Later the two meet.
func Strangers(w *world) {
	apart, seed := w.between(1*s, 3*s), firstSeed-1+2*uint64(w.rand.IntN(2))
	before := w.nodes
	var strangers []*node
	for range w.between(1, int64(min(len(before)+1, w.cfg.Partitions-len(before)))) {
		n := w.addNode()
		n.seed = seed
		strangers = append(strangers, n)
	}
	w.happened("%d others begin a cluster of their own, with seed %d", len(strangers), seed)
	var links []link
	for _, a := range before {
		for _, b := range strangers {
			links = append(links, link{a, b}, link{b, a})
		}
	}
	for _, l := range links {
		w.cut[l] = true
	}
	w.part(apart + meeting)
	w.begin(strangers)
	w.after(apart, func() {
		w.note("%d the clusters meet\n", w.now)
		for _, l := range links {
			w.heal(l)
		}
		for _, a := range before {
			for _, b := range strangers {
				w.exchange(a, b)
			}
		}
	})
	w.every(100*ms, func() {
		for _, n := range w.nodes {
			n.look()
		}
	})
}

// meeting is how long it takes at most until two clusters that meet are one.
const meeting = 3 * s

// look has a node that serves leave its cluster if there is a larger one.
func (n *node) look() {
	if n.isServing() && bootstrap.Seed(n.living(), firstSeed) != n.seed {
		n.core.Become(n.clock(), membership.Joining)
		n.perform()
		n.enter(n.boots)
	}
}

// goesOver has a node that joins begin anew in the cluster that it sees, if that is another one.
func (n *node) goesOver() bool {
	seed := bootstrap.Seed(n.living(), firstSeed)
	if seed == n.seed {
		return false
	}
	n.w.note("%d %s: goes over\n", n.w.now, n.id)
	n.seed = seed
	n.carry()
	n.perform()
	n.showMembers()
	n.read()
	return true
}

// beside says whether the node is in one cluster with another, as far as it has heard.
func (n *node) beside(id membership.NodeID) bool {
	m, known := n.living().Find(id)
	return !known || bootstrap.SameCluster(m, n.seed, firstSeed)
}
