// Package cowmap provides a copy-on-write hash map. A copy of a map shares its memory with the
// original, and changing one key copies a few kilobytes, however large the map is.
//
// The map is a shallow tree of small hash tables. A lookup hashes the key once and reads about as
// much memory as a lookup in a built-in map. Maps with a node for every few keys are several times
// slower, and every check looks up its client.
//
// The operations that change a map are functions rather than methods. The compiler builds all methods of a generic
// type again in every package that can reach the type, even through unexported fields, and most packages reach a
// dozen kinds of Map through rules.Set.
package cowmap

import (
	"hash/maphash"
	"iter"
	"slices"
)

const (
	levelBits = 4 // of the hash choose a child
	fanOut    = 1 << levelBits
	maxDepth  = 8  // the higher bits of the hash are for the leaves
	maxKeys   = 96 // of a leaf above maxDepth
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

// node is a branch with children, or a leaf with groups.
type node[K comparable, V any] struct {
	children *[fanOut]node[K, V]
	groups   []group[K, V] // the length is a power of two
	keys     int           // in the whole subtree
	owner    *Edit         // may change children and groups in place
}

type slot[K comparable, V any] struct {
	key   K
	value V
}

func hashOf[K comparable](key K) uint64 { return maphash.Comparable(seed, key) }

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
	for i := firstGroup(hash); ; i++ { // locate, without the cost of a call
		g := &n.groups[i&uint64(len(n.groups)-1)]
		for found := g.tags.like(hash); found != 0; found = found.rest() {
			s := &g.slots[found.first()]
			if s.key == key {
				return &s.value
			}
		}
		if g.tags.free() != 0 {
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
func Put[K comparable, V any](m *Map[K, V], edit *Edit, key K, value V) {
	put(&m.root, edit, 0, hashOf(key), slot[K, V]{key, value})
}

// Delete removes a key if it is there.
func Delete[K comparable, V any](m *Map[K, V], edit *Edit, key K) {
	if m.Find(key) != nil {
		remove(&m.root, edit, 0, hashOf(key), key)
	}
}

// PutIf is [Put] if keep is true, and otherwise [Delete].
func PutIf[K comparable, V any](keep bool, m *Map[K, V], edit *Edit, key K, value V) {
	if keep {
		Put(m, edit, key, value)
	} else {
		Delete(m, edit, key)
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
		shared := len(a.groups) > 0 && len(b.groups) > 0 && &a.groups[0] == &b.groups[0]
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
	for i := range n.groups {
		g := &n.groups[i]
		for used := g.tags.used(); used != 0; used = used.rest() {
			if !visit(&g.slots[used.first()]) {
				return false
			}
		}
	}
	return true
}

// own copies the node's memory, unless this edit has done so before.
func own[K comparable, V any](n *node[K, V], edit *Edit) {
	if n.owner == edit {
		return
	}
	n.owner = edit
	n.groups = slices.Clone(n.groups)
	if n.children != nil {
		children := *n.children
		n.children = &children
	}
}

func child[K comparable, V any](n *node[K, V], depth int, hash uint64) *node[K, V] {
	return &n.children[hash>>(depth*levelBits)%fanOut]
}

// locate returns the slot of a leaf that has the key, or else the free slot for it.
func locate[K comparable, V any](n *node[K, V], hash uint64, key K) (g *group[K, V], index int, exists bool) {
	for i := firstGroup(hash); ; i++ {
		g = &n.groups[i&uint64(len(n.groups)-1)]
		for found := g.tags.like(hash); found != 0; found = found.rest() {
			if g.slots[found.first()].key == key {
				return g, found.first(), true
			}
		}
		if g.tags.free() != 0 {
			return g, g.tags.free().first(), false
		}
	}
}

func put[K comparable, V any](n *node[K, V], edit *Edit, depth int, hash uint64, s slot[K, V]) (added bool) {
	own(n, edit)
	if n.children == nil && n.keys >= len(n.groups)*groupKeys {
		grow(n, edit, depth)
	}
	if n.children != nil {
		added = put(child(n, depth, hash), edit, depth+1, hash, s)
	} else {
		g, index, exists := locate(n, hash, s.key)
		g.tags.set(index, hash)
		g.slots[index] = s
		added = !exists
	}
	if added {
		n.keys++
	}
	return added
}

// grow doubles a leaf, or makes it a branch.
func grow[K comparable, V any](n *node[K, V], edit *Edit, depth int) {
	if n.keys >= maxKeys && depth < maxDepth {
		moveTo(n, node[K, V]{children: new([fanOut]node[K, V]), owner: edit}, depth)
	} else {
		moveTo(n, node[K, V]{groups: make([]group[K, V], max(1, 2*len(n.groups))), owner: edit}, depth)
	}
}

// moveTo puts the keys of a leaf into an empty node, which then takes the leaf's place.
func moveTo[K comparable, V any](n *node[K, V], next node[K, V], depth int) {
	n.each(func(s *slot[K, V]) bool {
		put(&next, next.owner, depth, hashOf(s.key), *s)
		return true
	})
	*n = next
}

// remove removes a key that the subtree has.
func remove[K comparable, V any](n *node[K, V], edit *Edit, depth int, hash uint64, key K) {
	n.keys--
	if n.keys == 0 {
		*n = node[K, V]{}
		return
	}
	own(n, edit)
	if n.children != nil {
		remove(child(n, depth, hash), edit, depth+1, hash, key)
		return
	}
	g, index, _ := locate(n, hash, key)
	wasFull := g.tags.free() == 0
	g.tags.clear(index)
	g.slots[index] = slot[K, V]{}
	if wasFull { // the free slot would end the search for keys that went on to the next group
		moveTo(n, node[K, V]{groups: make([]group[K, V], len(n.groups)), owner: edit}, depth)
	}
}
