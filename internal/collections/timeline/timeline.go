// Package timeline sums up items that end at some time, such as overrides.
//
// Nothing has to be removed from a [Timeline] as time passes, and each operation takes logarithmic time. So it does not
// matter how many items end together.
package timeline

import (
	"hash/maphash"
	"time"
)

// Sum is a number of items and the sum of their digests.
type Sum struct {
	Count  int
	Digest uint64
}

func (s Sum) plus(other Sum) Sum { return Sum{s.Count + other.Count, s.Digest + other.Digest} }

// Timeline is an immutable collection of items. Each has a digest and an end, which is the zero Time if the item
// never ends. The zero Timeline is empty.
type Timeline struct {
	endless Sum
	root    *node
}

// Add returns the Timeline with one more item.
func (t Timeline) Add(end time.Time, digest uint64) Timeline { return t.change(end, Sum{1, digest}) }

// Remove returns the Timeline without an item that it has.
func (t Timeline) Remove(end time.Time, digest uint64) Timeline {
	return t.change(end, Sum{-1, -digest})
}

func (t Timeline) change(end time.Time, by Sum) Timeline {
	if end.IsZero() {
		t.endless = t.endless.plus(by)
	} else {
		t.root = t.root.change(end, by)
	}
	return t
}

// Empty reports whether there are no items, not even ones that have ended.
func (t Timeline) Empty() bool { return t.endless.Count == 0 && t.root == nil }

// Remaining returns the sum of the items that have not ended at the given time.
func (t Timeline) Remaining(now time.Time) Sum {
	sum := t.endless
	for n := t.root; n != nil; {
		if now.Before(n.end) {
			sum = sum.plus(n.own).plus(n.later.sum())
			n = n.earlier
		} else {
			n = n.later
		}
	}
	return sum
}

// Around returns the latest end that the given time has reached, and the next end. Either is zero if there is none.
func (t Timeline) Around(now time.Time) (passed, next time.Time) {
	for n := t.root; n != nil; {
		if now.Before(n.end) {
			next = n.end
			n = n.earlier
		} else {
			passed = n.end
			n = n.later
		}
	}
	return passed, next
}

// node is an immutable treap: a search tree by end, and a heap by a hash of the end, which keeps it balanced.
type node struct {
	end            time.Time
	own, total     Sum // of the items with this end, and of the whole tree
	earlier, later *node
}

var seed = maphash.MakeSeed()

func (n *node) priority() uint64 { return maphash.Comparable(seed, n.end.UnixNano()) }

func (n *node) outranks(other *node) bool { return n != nil && n.priority() > other.priority() }

func (n *node) sum() Sum {
	if n == nil {
		return Sum{}
	}
	return n.total
}

func newNode(end time.Time, own Sum, earlier, later *node) *node {
	return &node{end, own, own.plus(earlier.sum()).plus(later.sum()), earlier, later}
}

// with returns a copy of the node that has other children.
func (n *node) with(earlier, later *node) *node { return newNode(n.end, n.own, earlier, later) }

// change returns a tree in which the sum for one end is changed.
func (n *node) change(end time.Time, by Sum) *node {
	switch {
	case n == nil:
		return newNode(end, by, nil, nil)
	case end.Before(n.end):
		child := n.earlier.change(end, by)
		if child.outranks(n) {
			return child.with(child.earlier, n.with(child.later, n.later))
		}
		return n.with(child, n.later)
	case end.After(n.end):
		child := n.later.change(end, by)
		if child.outranks(n) {
			return child.with(n.with(n.earlier, child.earlier), child.later)
		}
		return n.with(n.earlier, child)
	case n.own.Count+by.Count == 0:
		return join(n.earlier, n.later)
	}
	return newNode(end, n.own.plus(by), n.earlier, n.later)
}

// join returns a tree with the nodes of two trees, of which the first has the earlier ends.
func join(earlier, later *node) *node {
	switch {
	case earlier == nil:
		return later
	case later == nil:
		return earlier
	case earlier.outranks(later):
		return earlier.with(earlier.earlier, join(earlier.later, later))
	}
	return later.with(join(earlier, later.earlier), later.later)
}
