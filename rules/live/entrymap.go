package live

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/sorting"
	"github.com/ringlimit/ringlimit/rules"
)

// stored is an entry and what is computed once.
type stored struct {
	Entry
	bodySum    uint64
	packedBody []byte // for most entries, the same bytes as Body
}

func newStored(e Entry) stored {
	packed := e.packed()
	return stored{e, packed.sum(), packed.Body}
}

// stamp is [Entry.Stamp] without the work.
func (e stored) stamp() Stamp { return Stamp{e.Name, e.Version, e.bodySum} }

// packed is [Entry.packed] without the work.
func (e stored) packed() Entry { return Entry{e.Name, e.Version, e.packedBody} }

// size is [Entry.size] without the work.
func (e stored) size() int { return len(e.Name.Name) + len(e.packedBody) }

// hash returns the entry's part in a store's digest.
func (e stored) hash() uint64 {
	hash := e.stamp().hash()
	if about, _ := recorded(e.Name); isTable(about) && e.Body != nil {
		return ^hash // as in version 0.4.0, because members with the same entries must have the same digest
	}
	return hash
}

// content is [stored] without the name. It is immutable, so entries can share it.
type content struct {
	version Version
	body    []byte
	bodySum uint64
	packed  *[]byte // nil unless packing changes the body, which is rare
}

func (c *content) named(name rules.EntityName) stored {
	e := stored{Entry{name, c.version, c.body}, c.bodySum, c.body}
	if c.packed != nil {
		e.packedBody = *c.packed
	}
	return e
}

// recentContents gives entries with the same version and body one content. It is for one change, which may have all
// customers of a plan. It is small, because most bodies of keys are unique.
type recentContents [256]*content

func (r *recentContents) of(e stored) *content {
	slot := &r[e.bodySum>>56]
	if c := *slot; c != nil && c.version == e.Version && c.bodySum == e.bodySum && bytes.Equal(c.body, e.Body) {
		return c
	}
	c := &content{version: e.Version, body: e.Body, bodySum: e.bodySum}
	if !bytes.Equal(e.Body, e.packedBody) {
		c.packed = new(e.packedBody)
	}
	*slot = c
	return c
}

// entryMap holds the entries of a store, in a fraction of the memory of a map from names to [stored].
type entryMap struct {
	kinds map[rules.EntityKind]map[string]*content
	count int
}

func newEntryMap() entryMap {
	return entryMap{kinds: map[rules.EntityKind]map[string]*content{}}
}

func (m *entryMap) find(name rules.EntityName) (stored, bool) {
	c := m.kinds[name.Kind][name.Name]
	if c == nil {
		return stored{}, false
	}
	return c.named(name), true
}

// get returns the entry with this name, or the zero value.
func (m *entryMap) get(name rules.EntityName) stored {
	e, _ := m.find(name)
	return e
}

// all yields the entries in no particular order.
func (m *entryMap) all(yield func(rules.EntityName, stored) bool) {
	for kind, ofKind := range m.kinds {
		for text, c := range ofKind {
			name := rules.EntityName{Kind: kind, Name: text}
			if !yield(name, c.named(name)) {
				return
			}
		}
	}
}

func (m *entryMap) put(name rules.EntityName, c *content) {
	ofKind := m.kinds[name.Kind]
	if ofKind == nil {
		ofKind = map[string]*content{}
		m.kinds[name.Kind] = ofKind
	}
	before := len(ofKind)
	ofKind[name.Name] = c
	m.count += len(ofKind) - before
}

func (m *entryMap) remove(name rules.EntityName) {
	if m.kinds[name.Kind][name.Name] == nil {
		return
	}
	delete(m.kinds[name.Kind], name.Name)
	m.count--
}

// shrink frees the memory of removed entries, which a map never gives back by itself.
func (m *entryMap) shrink() {
	for kind, ofKind := range m.kinds {
		m.kinds[kind] = maps.Collect(maps.All(ofKind))
	}
}

// snapshot is the entries of a store at one time. It can be read without the store's lock, and takes less than a
// third of the memory of a list of entries.
type snapshot map[rules.EntityKind][]namedContent

type namedContent struct {
	name    string
	content *content
}

// snapshot returns the entries, except those that the changes replace.
func (m *entryMap) snapshot(changed []Entry) snapshot {
	replaced := map[rules.EntityName]bool{}
	for _, e := range changed {
		if _, exists := m.find(e.Name); exists {
			replaced[e.Name] = true
		}
	}
	all := snapshot{}
	for kind, ofKind := range m.kinds {
		list := make([]namedContent, 0, len(ofKind))
		for name, c := range ofKind {
			if !replaced[rules.EntityName{Kind: kind, Name: name}] {
				list = append(list, namedContent{name, c})
			}
		}
		all[kind] = list
	}
	return all
}

// sort sorts the entries of each kind by name.
func (s snapshot) sort() {
	for _, list := range s {
		sorting.Sort(list, func(a, b namedContent) int { return cmp.Compare(a.name, b.name) })
	}
}

// all yields the entries by kind, in their packed form.
func (s snapshot) all(yield func(Entry) bool) {
	for _, kind := range slices.Sorted(maps.Keys(s)) {
		for _, e := range s[kind] {
			if !yield(e.content.named(rules.EntityName{Kind: kind, Name: e.name}).packed()) {
				return
			}
		}
	}
}
