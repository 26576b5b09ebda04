// Package cowmap provides a copy-on-write hash map. A copy of a map shares its memory with the
// original, and changing one key copies a few kilobytes, however large the map is.
//
// The map is a shallow tree of small hash tables. A lookup hashes the key once and reads about as
// much memory as a lookup in a built-in map. Maps with a node for every few keys are several times
// slower, and every check looks up its client.
package cowmap

import (
	"hash/maphash"
	"iter"
	"slices"
)

const (
	levelBits = 6 // of the hash choose a child
	fanOut    = 1 << levelBits
	maxDepth  = 5  // the higher bits of the hash choose a slot
	maxKeys   = 48 // of a leaf above maxDepth
	minSlots  = 4
)

var seed = maphash.MakeSeed()

// Edit is a series of changes. The changes of one Edit copy each node only once, so filling a map
// takes linear time. A map may be shared as soon as its Edit is not used any more.
type Edit struct {
	_ byte // gives each Edit an address of its own
}

// Map is a map that is copied by assignment. Use a new [Edit] to change the copy. The zero Map is
// empty. Any number of goroutines may read a Map while others change copies of it.
type Map[K comparable, V any] struct{ root node[K, V] }

// node is a branch with children, or a leaf with slots.
type node[K comparable, V any] struct {
	children *[fanOut]node[K, V]
	slots    []slot[K, V] // linear probing; the length is a power of two, and one slot is always free
	keys     int          // in the whole subtree
	owner    *Edit        // may change children and slots in place
}

type slot[K comparable, V any] struct {
	hash  uint64 // 0: the slot is free
	key   K
	value V
}

func hashOf[K comparable](key K) uint64 { return maphash.Comparable(seed, key) | 1<<63 }

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return m.root.keys }

// Find returns the value of a key, or nil. Do not change the value.
func (m *Map[K, V]) Find(key K) *V {
	if m.root.keys == 0 {
		return nil
	}
	hash := hashOf(key)
	n := &m.root
	for path := hash; n.children != nil; path >>= levelBits {
		n = &n.children[path%fanOut]
	}
	if n.keys == 0 {
		return nil
	}
	mask := uint64(len(n.slots) - 1)
	for i := hash >> 32; ; i++ {
		s := &n.slots[i&mask]
		if s.hash == hash && s.key == key {
			return &s.value
		}
		if s.hash == 0 {
			return nil
		}
	}
}

// Get returns the value of a key, or the zero value.
func (m *Map[K, V]) Get(key K) (value V) {
	found := m.Find(key)
	if found == nil {
		return value
	}
	return *found
}

// Put sets the value of a key.
func (m *Map[K, V]) Put(edit *Edit, key K, value V) {
	m.root.put(edit, 0, slot[K, V]{hashOf(key), key, value})
}

// Delete removes a key if it is there.
func (m *Map[K, V]) Delete(edit *Edit, key K) {
	if m.Find(key) != nil {
		m.root.delete(edit, 0, hashOf(key), key)
	}
}

// All yields the keys and values in no particular order.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		m.root.each(func(s *slot[K, V]) bool { return yield(s.key, s.value) })
	}
}

// Keys yields the keys in no particular order.
func (m *Map[K, V]) Keys() iter.Seq[K] {
	return func(yield func(K) bool) {
		m.root.each(func(s *slot[K, V]) bool { return yield(s.key) })
	}
}

// Changed yields the keys that only one of two maps has, or whose values are not the same. It skips
// the memory that the maps share, so it is fast if one is a copy of the other with few changes.
func Changed[K comparable, V any](from, to *Map[K, V], same func(a, b V) bool) iter.Seq[K] {
	return func(yield func(K) bool) {
		unshared(&from.root, &to.root, func(a, b *node[K, V]) bool {
			return a.each(func(s *slot[K, V]) bool {
				value := to.Find(s.key)
				return value != nil && same(s.value, *value) || yield(s.key)
			}) && b.each(func(s *slot[K, V]) bool {
				return from.Find(s.key) != nil || yield(s.key)
			})
		})
	}
}

// unshared visits the pairs of subtrees that are at the same place and do not share their memory.
func unshared[K comparable, V any](a, b *node[K, V], visit func(a, b *node[K, V]) bool) bool {
	if a.children == nil || b.children == nil {
		shared := len(a.slots) > 0 && len(b.slots) > 0 && &a.slots[0] == &b.slots[0]
		return shared || visit(a, b)
	}
	if a.children == b.children {
		return true
	}
	for i := range fanOut {
		if !unshared(&a.children[i], &b.children[i], visit) {
			return false
		}
	}
	return true
}

func (n *node[K, V]) each(visit func(*slot[K, V]) bool) bool {
	if n.children != nil {
		for i := range n.children {
			if !n.children[i].each(visit) {
				return false
			}
		}
	}
	for i := range n.slots {
		if n.slots[i].hash != 0 && !visit(&n.slots[i]) {
			return false
		}
	}
	return true
}

// own copies the node's memory, unless this edit has done so before.
func (n *node[K, V]) own(edit *Edit) {
	if n.owner == edit {
		return
	}
	n.owner = edit
	n.slots = slices.Clone(n.slots)
	if n.children != nil {
		children := *n.children
		n.children = &children
	}
}

func (n *node[K, V]) child(depth int, hash uint64) *node[K, V] {
	return &n.children[hash>>(depth*levelBits)%fanOut]
}

// slotOf returns the slot of a leaf that has the key, or else the free slot for it.
func (n *node[K, V]) slotOf(hash uint64, key K) *slot[K, V] {
	mask := uint64(len(n.slots) - 1)
	for i := hash >> 32; ; i++ {
		s := &n.slots[i&mask]
		if s.hash == 0 || s.hash == hash && s.key == key {
			return s
		}
	}
}

func (n *node[K, V]) put(edit *Edit, depth int, s slot[K, V]) (added bool) {
	n.own(edit)
	if n.children == nil && n.keys >= len(n.slots)*3/4 {
		n.grow(edit, depth)
	}
	if n.children != nil {
		added = n.child(depth, s.hash).put(edit, depth+1, s)
	} else {
		place := n.slotOf(s.hash, s.key)
		added = place.hash == 0
		*place = s
	}
	if added {
		n.keys++
	}
	return added
}

// grow doubles a leaf, or makes it a branch.
func (n *node[K, V]) grow(edit *Edit, depth int) {
	old := *n
	*n = node[K, V]{owner: edit}
	if old.keys >= maxKeys && depth < maxDepth {
		n.children = new([fanOut]node[K, V])
	} else {
		n.slots = make([]slot[K, V], max(minSlots, 2*len(old.slots)))
	}
	for _, s := range old.slots {
		if s.hash != 0 {
			n.put(edit, depth, s)
		}
	}
}

// delete removes a key that the subtree has.
func (n *node[K, V]) delete(edit *Edit, depth int, hash uint64, key K) {
	n.keys--
	switch {
	case n.keys == 0:
		*n = node[K, V]{}
	case n.children != nil:
		n.own(edit)
		n.child(depth, hash).delete(edit, depth+1, hash, key)
	default: // a gap would end the search for the keys behind it, so the leaf is filled again
		old := n.slots
		n.slots, n.owner = make([]slot[K, V], len(old)), edit
		for _, s := range old {
			if s.hash != 0 && s.key != key {
				*n.slotOf(s.hash, s.key) = s
			}
		}
	}
}
