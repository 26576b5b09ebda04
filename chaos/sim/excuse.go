package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// split is a time in which the cluster is in several pieces, and what may come
// of it: which partitions got another holder.
type split struct {
	lasts int64
	until int64 // all have heard of each other again
	moved map[int]bool
}

// part begins a split.
func (o *oracle) part(lasts int64) {
	o.w.holding.parts()
	o.splits = append(o.splits, &split{lasts: lasts, until: o.w.now + lasts + longest, moved: map[int]bool{}})
}

// apart says that there may be several pieces.
func (o *oracle) apart() bool {
	return slices.ContainsFunc(o.splits, func(s *split) bool { return o.w.now <= s.until })
}

// began takes note that a node holds a partition from now on. In a split, that
// may be a second holder, which admits all over again for as long as it lasts.
func (o *oracle) began(p int) {
	for _, s := range o.splits {
		if o.w.now > s.until || s.moved[p] {
			continue
		}
		s.moved[p] = true
		for _, k := range o.of(p) {
			l := o.limit(k)
			k.excused += l + l*(s.lasts+longest)/int64(k.old.Window) + 1
		}
	}
}

// loses records that processes of one zone are about to crash or freeze. A holder may take the slack of its counters
// along. Whole counters may be lost only if both copies fail: an earlier failure has taken a copy of the partition, and
// the holder has not replaced that copy yet. In a network partition, the other copy may be out of reach.
func (o *oracle) loses(nodes ...*node) {
	for p := range o.w.cfg.Partitions {
		hit := false
		for _, n := range nodes {
			holds := n.table.Phase(p) == owner.Holding
			if !holds && !n.frozen(p) && !n.core.Partition(p).Copied {
				continue
			}
			hit = true
			switch {
			case !holds && o.held(p, n):
			case o.damaged[p] || o.apart():
				o.excuse(p, false)
			case holds || n.frozen(p):
				o.excuse(p, true)
			}
		}
		if hit && !o.damaged[p] {
			o.damaged[p] = true
			o.awaitRepair(p)
		}
	}
}

// awaitRepair ends a partition's damage once it has a holder and a complete replica again.
func (o *oracle) awaitRepair(p int) {
	o.w.after(5*ms, func() {
		if slices.ContainsFunc(o.w.nodes, func(n *node) bool { return o.protects(n, p) }) {
			delete(o.damaged, p)
			return
		}
		o.awaitRepair(p)
	})
}

// protects reports whether a node decides for a partition, and a running node has a complete replica. That node must
// be in another zone, if there is one.
func (o *oracle) protects(n *node, p int) bool {
	if !n.decides(p) || !n.core.Partition(p).Seeded {
		return false
	}
	standby := o.w.node(n.core.Partition(p).Standby)
	sameProcess := n.core.Life(n.clock(), standby.id).Boot == standby.core.Self().Boot
	hasOtherZone := slices.ContainsFunc(o.w.nodes, func(other *node) bool { return other.up && !other.sharesZone(n) })
	return standby.running() && sameProcess && (!standby.sharesZone(n) || !hasOtherZone)
}

// lack takes note that these keys go on with what is on the disks of early, and that those of
// late are read within a time. What was charged after the disks were written may be admitted once
// more.
func (o *oracle) lack(keys []*key, early, late []*node, within int64) {
	since := o.w.now + start
	for _, k := range keys {
		all := min(o.missing(k, early), o.missing(k, late))
		k.excused += all
		k.fromDisk = true
		if a := k.old.Algorithm; o.turned && (a == limit.FixedWindow || a == limit.SlidingWindowCounter) {
			k.excused += o.limit(k) // the window goes on by the clock that was set back, and then another begins
		}
		more := o.missing(k, early) - all
		o.w.after(within, func() { k.excused += min(more, k.charged.after(since)) })
	}
}

// missing is how many charges of a counter are on none of these disks.
func (o *oracle) missing(k *key, disks []*node) int64 {
	least := o.limit(k)
	for _, n := range disks {
		for _, pg := range n.disk[k.partition] {
			seems, age := n.clock()-pg.at, o.w.now-pg.wrote
			switch {
			case seems > age: // the clock was set forward: all of it has expired
				continue
			case seems < age:
				o.turned = true
			}
			switch {
			case !pg.whole || pg.replica && k.slack < 0:
			case pg.replica: // what was just on its way to it nobody has been told yet
				least = min(least, o.unreplicatedAt(k, pg.wrote)+k.charged.after(pg.wrote+start-patience))
			default:
				least = min(least, k.charged.after(pg.wrote+start))
			}
		}
	}
	return least
}

// excuse lets the keys of a partition be over-admitted once.
func (o *oracle) excuse(p int, guarded bool) {
	if !guarded {
		o.lost++
	}
	for _, k := range o.of(p) {
		if guarded && k.slack >= 0 {
			k.excused += o.unreplicated(k)
		} else {
			k.excused += o.limit(k)
		}
	}
}

// unreplicated returns how many confirmed charges of a key its replica may lack now.
func (o *oracle) unreplicated(k *key) int64 { return o.unreplicatedAt(k, o.w.now) }

// unreplicatedAt returns how many confirmed charges of a key its replica may have lacked at a time.
func (o *oracle) unreplicatedAt(k *key, at int64) int64 {
	if !k.isAsync() {
		return k.slack
	}
	return k.charged.after(at+start-o.w.cfg.AsyncLag) - k.charged.after(at+start+1)
}

func (k *key) isAsync() bool { return k.old.Durability == limit.DurabilityAsync }

// limit is the key's limit, or the larger of two when the rules have changed.
func (o *oracle) limit(k *key) int64 {
	if o.changed {
		return max(k.old.Limit, k.new.Limit)
	}
	return k.old.Limit
}

// of lists the keys of a partition.
func (o *oracle) of(p int) (keys []*key) {
	for _, k := range o.keys {
		if k.partition == p {
			keys = append(keys, k)
		}
	}
	if o.w.holding != nil {
		for _, k := range o.w.holding.counters {
			if k.partition == p && !k.slots() { // slots are never charged
				keys = append(keys, &k.key)
			}
		}
	}
	if o.w.metering != nil {
		for _, m := range o.w.metering.meters {
			if m.partition == p {
				keys = append(keys, &m.key)
			}
		}
	}
	return keys
}

// held says that a node besides this one decides for a partition.
func (o *oracle) held(p int, but *node) bool {
	return slices.ContainsFunc(o.w.nodes, func(n *node) bool { return n != but && n.decides(p) })
}

// decides says that a node would decide now. One that stands still does not.
func (n *node) decides(p int) bool {
	return n.running() && n.table.Phase(p) == owner.Holding && n.clock() <= n.core.DecideUntil()
}

// frozen says that the node has counters that it decided with once, and nobody
// has told it that they are not needed.
func (n *node) frozen(p int) bool {
	return n.table.Phase(p) == owner.Released || n.table.Phase(p) == owner.Acquiring && n.own[p]
}
