package replicated

import (
	"iter"
	"maps"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Map holds the latest entry of each name.
type Map[F Format] struct {
	hash func(Stamp[F]) uint64

	kinds   map[schema.EntityKind]map[string]*content[F] // by kind and key; far smaller than a map from names to entries
	count   int
	bytes   int
	summary Summary
	journal journal
}

// New returns an empty map whose digest is the sum of the hashes of its entries' stamps. All nodes must use the same
// function, such as [Hash].
func New[F Format](hash func(Stamp[F]) uint64) *Map[F] {
	return &Map[F]{hash: hash, kinds: map[schema.EntityKind]map[string]*content[F]{}}
}

// Len returns the number of entries, including tombstones.
func (m *Map[F]) Len() int { return m.count }

// Bytes returns the total size of the keys and the packed bodies.
func (m *Map[F]) Bytes() int { return m.bytes }

// Summary returns the digest, and the highest count that the map has ever held.
func (m *Map[F]) Summary() Summary { return m.summary }

// Find returns the entry with this name, which may be a tombstone.
func (m *Map[F]) Find(name schema.EntityName) (Stored[F], bool) {
	c := m.kinds[name.Kind][name.Name]
	if c == nil {
		return Stored[F]{}, false
	}
	return c.named(name), true
}

// Get returns the entry with this name, or the zero value.
func (m *Map[F]) Get(name schema.EntityName) Stored[F] {
	e, _ := m.Find(name)
	return e
}

// All yields the entries in no particular order.
func (m *Map[F]) All(yield func(schema.EntityName, Stored[F]) bool) {
	for kind, ofKind := range m.kinds {
		for key, c := range ofKind {
			name := schema.EntityName{Kind: kind, Name: key}
			if !yield(name, c.named(name)) {
				return
			}
		}
	}
}

// Keys yields the keys of one kind in no particular order.
func (m *Map[F]) Keys(kind schema.EntityKind) iter.Seq[string] { return maps.Keys(m.kinds[kind]) }

// Fits reports whether the map stays within these bounds if it takes the changes. Changes that make the map no larger
// always fit, or nobody could shrink a map that merges have filled.
func (m *Map[F]) Fits(changed []Entry[F], maxEntries, maxBytes int) bool {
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
func (m *Map[F]) Put(changed []Entry[F], observe func(old, next Stored[F])) {
	m.noteChange(changed)
	var contents recentContents[F]
	for _, e := range changed {
		old, exists := m.Find(e.Name)
		if exists {
			m.subtract(old)
		}
		next := newStored(e)
		if m.kinds[e.Name.Kind] == nil {
			m.kinds[e.Name.Kind] = map[string]*content[F]{}
		}
		m.kinds[e.Name.Kind][e.Name.Name] = contents.of(next)
		m.add(next)
		if observe != nil {
			observe(old, next)
		}
	}
}

// noteChange adds a change to the journal before it is made. A map with the digest 0 has no entries, and a node with
// that digest lacks them all, so their names are not needed.
func (m *Map[F]) noteChange(changed []Entry[F]) {
	var names []schema.EntityName
	if m.summary.Digest != 0 {
		names = make([]schema.EntityName, len(changed))
		for i, e := range changed {
			names[i] = e.Name
		}
	}
	m.journal.note(m.summary.Digest, names)
}

// Drop removes entries without leaving tombstones. It ignores names that the map does not have.
func (m *Map[F]) Drop(names []schema.EntityName) {
	// The journal can no longer tell a node with an earlier digest what it lacks. Such a node has to compare
	// all entries, or it alone would keep an entry whose tombstone is dropped here.
	m.journal = journal{}
	m.journal.note(m.summary.Digest, nil)
	for _, name := range names {
		if e, exists := m.Find(name); exists {
			delete(m.kinds[name.Kind], name.Name)
			m.subtract(e)
		}
	}
	if len(names) > m.count {
		m.shrink()
	}
}

// add counts an entry in the totals.
func (m *Map[F]) add(e Stored[F]) {
	m.count++
	m.bytes += e.size()
	m.summary.Digest += m.hash(e.Stamp())
	m.summary.Version = max(m.summary.Version, e.Version.Count)
}

// subtract takes an entry out of the totals.
func (m *Map[F]) subtract(e Stored[F]) {
	m.count--
	m.bytes -= e.size()
	m.summary.Digest -= m.hash(e.Stamp())
}

// shrink frees the memory of removed entries, which a Go map never gives back by itself.
func (m *Map[F]) shrink() {
	for kind, ofKind := range m.kinds {
		m.kinds[kind] = maps.Collect(maps.All(ofKind))
	}
}
