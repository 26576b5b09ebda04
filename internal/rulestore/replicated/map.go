package replicated

import (
	"iter"
	"maps"
)

// Map holds the latest entry of each name.
type Map[N comparable, F Format[N]] struct {
	format F
	hash   func(Stamp[N, F]) uint64

	kinds   map[string]map[string]*content[N, F] // by kind and key; far smaller than a map from names to entries
	count   int
	bytes   int
	summary Summary
	journal journal[N]
}

// New returns an empty map whose digest is the sum of the hashes of its entries' stamps. All nodes must use the same
// function, such as [Hash].
func New[N comparable, F Format[N]](hash func(Stamp[N, F]) uint64) *Map[N, F] {
	return &Map[N, F]{hash: hash, kinds: map[string]map[string]*content[N, F]{}}
}

// Len returns the number of entries, including tombstones.
func (m *Map[N, F]) Len() int { return m.count }

// Bytes returns the total size of the keys and the packed bodies.
func (m *Map[N, F]) Bytes() int { return m.bytes }

// Summary returns the digest, and the highest count that the map has ever held.
func (m *Map[N, F]) Summary() Summary { return m.summary }

// Find returns the entry with this name, which may be a tombstone.
func (m *Map[N, F]) Find(name N) (Stored[N, F], bool) {
	kind, key := m.format.Split(name)
	c := m.kinds[kind][key]
	if c == nil {
		return Stored[N, F]{}, false
	}
	return c.named(name), true
}

// Get returns the entry with this name, or the zero value.
func (m *Map[N, F]) Get(name N) Stored[N, F] {
	e, _ := m.Find(name)
	return e
}

// All yields the entries in no particular order.
func (m *Map[N, F]) All(yield func(N, Stored[N, F]) bool) {
	for kind, ofKind := range m.kinds {
		for key, c := range ofKind {
			name := m.format.Join(kind, key)
			if !yield(name, c.named(name)) {
				return
			}
		}
	}
}

// Keys yields the keys of one kind in no particular order.
func (m *Map[N, F]) Keys(kind string) iter.Seq[string] { return maps.Keys(m.kinds[kind]) }

// Fits reports whether the map stays within these bounds if it takes the changes. Changes that make the map no larger
// always fit, or nobody could shrink a map that merges have filled.
func (m *Map[N, F]) Fits(changed []Entry[N, F], maxEntries, maxBytes int) bool {
	count, size := m.count, m.bytes
	for _, e := range changed {
		size += e.size()
		if old, exists := m.Find(e.Name); exists {
			size -= old.size()
		} else {
			count++
		}
	}
	noLarger := count <= m.count && size <= m.bytes
	return noLarger || count <= maxEntries && size <= maxBytes
}

// Put stores unpacked entries with distinct names as one change, whatever their versions. To merge entries from
// another map, pass them through [Map.Later] first.
//
// Unless observe is nil, Put calls it for each entry with the entry that it replaces, or with the zero value.
func (m *Map[N, F]) Put(changed []Entry[N, F], observe func(old, next Stored[N, F])) {
	m.noteChange(changed)
	var contents recentContents[N, F]
	for _, e := range changed {
		old, exists := m.Find(e.Name)
		if exists {
			m.subtract(old)
		}
		next := newStored(e)
		kind, key := m.format.Split(e.Name)
		if m.kinds[kind] == nil {
			m.kinds[kind] = map[string]*content[N, F]{}
		}
		m.kinds[kind][key] = contents.of(next)
		m.add(next)
		if observe != nil {
			observe(old, next)
		}
	}
}

// noteChange adds a change to the journal before it is made. A map with the digest 0 has no entries, and a node with
// that digest lacks them all, so their names are not needed.
func (m *Map[N, F]) noteChange(changed []Entry[N, F]) {
	var names []N
	if m.summary.Digest != 0 {
		names = make([]N, len(changed))
		for i, e := range changed {
			names[i] = e.Name
		}
	}
	m.journal.note(m.summary.Digest, names)
}

// Drop removes entries without leaving tombstones. It ignores names that the map does not have.
func (m *Map[N, F]) Drop(names []N) {
	// The journal can no longer tell a node with an earlier digest what it lacks. Such a node has to compare
	// all entries, or it alone would keep an entry whose tombstone is dropped here.
	m.journal = journal[N]{}
	m.journal.note(m.summary.Digest, nil)
	for _, name := range names {
		if e, exists := m.Find(name); exists {
			kind, key := m.format.Split(name)
			delete(m.kinds[kind], key)
			m.subtract(e)
		}
	}
	if len(names) > m.count {
		m.shrink()
	}
}

// add counts an entry in the totals.
func (m *Map[N, F]) add(e Stored[N, F]) {
	m.count++
	m.bytes += e.size()
	m.summary.Digest += m.hash(e.Stamp())
	m.summary.Version = max(m.summary.Version, e.Version.Count)
}

// subtract takes an entry out of the totals.
func (m *Map[N, F]) subtract(e Stored[N, F]) {
	m.count--
	m.bytes -= e.size()
	m.summary.Digest -= m.hash(e.Stamp())
}

// shrink frees the memory of removed entries, which a Go map never gives back by itself.
func (m *Map[N, F]) shrink() {
	for kind, ofKind := range m.kinds {
		m.kinds[kind] = maps.Collect(maps.All(ofKind))
	}
}
