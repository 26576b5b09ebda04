package replicated

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
)

// Stored is an entry of a [Map], with the values that the map has computed for it.
type Stored[N comparable, F Format[N]] struct {
	Entry[N, F]
	bodySum    uint64
	packedBody []byte // for most entries, the same bytes as Body
}

func newStored[N comparable, F Format[N]](e Entry[N, F]) Stored[N, F] {
	packed := e.packed()
	return Stored[N, F]{e, packed.sum(), packed.Body}
}

// Stamp is [Entry.Stamp] without the work.
func (e Stored[N, F]) Stamp() Stamp[N, F] { return Stamp[N, F]{e.Name, e.Version, e.bodySum} }

// packed is [Entry.packed] without the work.
func (e Stored[N, F]) packed() Entry[N, F] { return Entry[N, F]{e.Name, e.Version, e.packedBody} }

// size is [Entry.size] without the work.
func (e Stored[N, F]) size() int { return keyLength[N, F](e.Name) + len(e.packedBody) }

// content is [Stored] without the name. It is immutable, so entries can share it.
type content[N comparable, F Format[N]] struct {
	version Version
	body    []byte
	bodySum uint64
	packed  *[]byte // nil unless packing changes the body, which is rare
}

func (c *content[N, F]) named(name N) Stored[N, F] {
	e := Stored[N, F]{Entry[N, F]{name, c.version, c.body}, c.bodySum, c.body}
	if c.packed != nil {
		e.packedBody = *c.packed
	}
	return e
}

// recentContents gives entries with the same version and body one content. It is for one change, which may have many
// equal bodies. It is small, because the other bodies are mostly unique.
type recentContents[N comparable, F Format[N]] [256]*content[N, F]

func (r *recentContents[N, F]) of(e Stored[N, F]) *content[N, F] {
	slot := &r[e.bodySum>>56]
	if c := *slot; c != nil && c.version == e.Version && c.bodySum == e.bodySum && bytes.Equal(c.body, e.Body) {
		return c
	}
	c := &content[N, F]{version: e.Version, body: e.Body, bodySum: e.bodySum}
	if !bytes.Equal(e.Body, e.packedBody) {
		c.packed = new(e.packedBody)
	}
	*slot = c
	return c
}

// snapshot is the entries of a map at one time, by kind. It can be read while the map changes, and takes less than a
// third of the memory of a list of entries.
type snapshot[N comparable, F Format[N]] map[string][]keyedContent[N, F]

type keyedContent[N comparable, F Format[N]] struct {
	key     string
	content *content[N, F]
}

// snapshot returns the entries, except those that the changes replace.
func (m *Map[N, F]) snapshot(changed []Entry[N, F]) snapshot[N, F] {
	replaced := map[N]bool{}
	for _, e := range changed {
		if _, exists := m.Find(e.Name); exists {
			replaced[e.Name] = true
		}
	}
	all := snapshot[N, F]{}
	for kind, ofKind := range m.kinds {
		list := make([]keyedContent[N, F], 0, len(ofKind))
		for key, c := range ofKind {
			if !replaced[m.format.Join(kind, key)] {
				list = append(list, keyedContent[N, F]{key, c})
			}
		}
		all[kind] = list
	}
	return all
}

// sort sorts the entries of each kind by key.
func (s snapshot[N, F]) sort() {
	for _, list := range s {
		slices.SortFunc(list, func(a, b keyedContent[N, F]) int { return cmp.Compare(a.key, b.key) })
	}
}

// all yields the entries by kind, in their packed form.
func (s snapshot[N, F]) all(yield func(Entry[N, F]) bool) {
	var format F
	for _, kind := range slices.Sorted(maps.Keys(s)) {
		for _, e := range s[kind] {
			if !yield(e.content.named(format.Join(kind, e.key)).packed()) {
				return
			}
		}
	}
}
