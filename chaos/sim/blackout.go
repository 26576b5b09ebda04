package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// blackout is the end of all processes, and their new start.
type blackout struct {
	killed        bool // not in order
	late          int  // so many come after the others have begun
	back, forward int  // so many have their clocks set by an hour meanwhile, the first to start
}

// promise is how much may be admitted beyond the limit of a key: what docs/reference/failures.md says,
// whatever is on the disks. The key was charged so often since all nodes had written their
// disks for the last time before the end began.
func (b blackout) promise(k *key, unwritten int64) int64 {
	missing := b.late + b.forward // disks: what is on one whose clock is an hour ahead has expired
	switch a := k.old.Algorithm; {
	case b.back > 0 && (a == limit.FixedWindow || a == limit.SlidingWindowCounter):
		return 2 * k.old.Limit
	case missing > 1, missing == 1 && k.slack < 0:
		return k.old.Limit
	case missing == 1, b.killed && k.old.Durability != limit.DurabilityDisk:
		return unwritten
	}
	return 0
}

func (b blackout) happen(w *world) {
	w.happened("all stop")
	stop := w.now + start
	all := w.upNodes()
	for _, n := range all {
		if b.killed {
			n.stop()
		} else {
			w.after(w.between(0, 500*ms), n.leave)
		}
	}
	w.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	w.after(w.between(1500*ms, 3*s), func() { b.end(w, all, stop) })
}

func (w *world) upNodes() []*node { return w.nodesWhere(func(n *node) bool { return n.up }) }

// when does something as soon as a condition holds.
func (w *world) when(reached func() bool, do func()) {
	if reached() {
		do()
		return
	}
	w.after(1*ms, func() { w.when(reached, do) })
}

func allDown(nodes []*node) bool {
	return !slices.ContainsFunc(nodes, func(n *node) bool { return n.up })
}

// killAfterLeaves lets several nodes leave for good, with their disks. As soon as they have, it kills the others.
func killAfterLeaves(w *world) {
	all := w.upNodes()
	w.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	leaving := all[:1+w.rand.IntN(len(all)-1)]
	for _, n := range leaving {
		w.happened("%s leaves for good", n.id)
		w.after(w.between(0, 100*ms), n.leave)
	}
	w.when(func() bool { return allDown(leaving) }, func() { blackout{killed: true}.happen(w) })
}

// killAfterJoins starts several nodes, and kills all nodes within a round after one of them has taken over its first partition.
func killAfterJoins(w *world) {
	for range 1 + w.rand.IntN(5) {
		Join(w)
	}
	joiner := w.nodes[len(w.nodes)-1]
	longestDelay := w.cfg.Disk
	if w.chance(30) {
		longestDelay = 10 * ms
	}
	holds := func() bool { return joiner.table.Stats().Holding > 0 }
	w.when(holds, func() {
		w.after(w.between(0, longestDelay), func() { blackout{killed: true}.happen(w) })
	})
}

// end starts the nodes again.
func (b blackout) end(w *world, all []*node, stop int64) {
	for _, n := range all {
		if n.up {
			w.wrong("%s has not stopped", n.id)
		}
	}
	w.happened("they start, %d of them late", b.late)
	for _, k := range w.keys {
		k.promised = b.promise(k, k.charged.after(stop-w.cfg.Disk))
	}
	for _, n := range all[:b.back] {
		n.skew -= 3600 * s
	}
	for _, n := range all[:b.forward] {
		n.skew += 3600 * s
	}
	early, late := all[:len(all)-b.late], all[len(all)-b.late:]
	w.begin(early)
	w.comeLate(w.keys, early, late)
}

// comeLate starts nodes after others have begun with their own disks.
func (w *world) comeLate(keys []*key, early, late []*node) {
	last := int64(0)
	for _, n := range late {
		after := w.between(100*ms, 1*s)
		last = max(last, after)
		w.after(after, n.join)
	}
	w.lack(keys, early, late, last+readFor)
}

// readFor is how long it takes at most until the owners have merged the disk of a node that
// starts.
const readFor = 1 * s

// CrashBoth kills an owner and its standby together, and starts them again.
func CrashBoth(w *world) {
	p := w.rand.IntN(w.cfg.Partitions)
	a, b := w.holder(p), w.standby(p)
	if a == nil || b == nil {
		return
	}
	w.happened("%s and %s crash", a.id, b.id)
	var keys []*key
	for _, k := range w.keys {
		switch h, s := w.holder(k.partition), w.standby(k.partition); {
		case h != a && h != b:
		case s != a && s != b && k.slack >= 0:
			k.excused += w.unreplicated(k)
		default:
			keys = append(keys, k)
		}
	}
	a.stop()
	b.stop()
	w.comeLate(keys, nil, []*node{a, b})
}
