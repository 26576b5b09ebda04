package replicated

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Stored is an entry of a [Map], with the values that the map has computed for it.
type Stored[F Format] struct {
	Entry[F]
	bodySum    uint64
	packedBody []byte // for most entries, the same bytes as Body
}

func newStored[F Format](e Entry[F]) Stored[F] {
	packed := e.packed()
	return Stored[F]{e, packed.sum(), packed.Body}
}

// Stamp is [Entry.Stamp] without the work.
func (e Stored[F]) Stamp() Stamp[F] { return Stamp[F]{e.Name, e.Version, e.bodySum} }

// packed is [Entry.packed] without the work.
func (e Stored[F]) packed() Entry[F] { return Entry[F]{e.Name, e.Version, e.packedBody} }

// size is [Entry.size] without the work.
func (e Stored[F]) size() int { return len(e.Name.Name) + len(e.packedBody) }

// content is [Stored] without the name. It is immutable, so entries can share it.
type content[F Format] struct {
	version Version
	body    []byte
	bodySum uint64
	packed  *[]byte // nil unless packing changes the body, which is rare
}

func (c *content[F]) named(name schema.EntityName) Stored[F] {
	e := Stored[F]{Entry[F]{name, c.version, c.body}, c.bodySum, c.body}
	if c.packed != nil {
		e.packedBody = *c.packed
	}
	return e
}

// recentContents gives entries with the same version and body one content. It is for one change, which may have many
// equal bodies. It is small, because the other bodies are mostly unique.
type recentContents[F Format] [256]*content[F]

func (r *recentContents[F]) of(e Stored[F]) *content[F] {
	slot := &r[e.bodySum>>56]
	if c := *slot; c != nil && c.version == e.Version && c.bodySum == e.bodySum && bytes.Equal(c.body, e.Body) {
		return c
	}
	c := &content[F]{version: e.Version, body: e.Body, bodySum: e.bodySum}
	if !bytes.Equal(e.Body, e.packedBody) {
		c.packed = new(e.packedBody)
	}
	*slot = c
	return c
}

// snapshot is the entries of a map at one time, by kind. It can be read while the map changes, and takes less than a
// third of the memory of a list of entries.
type snapshot[F Format] map[schema.EntityKind][]keyedContent[F]

type keyedContent[F Format] struct {
	key     string
	content *content[F]
}

// snapshot returns the entries, except those that the changes replace.
func (m *Map[F]) snapshot(changed []Entry[F]) snapshot[F] {
	replaced := map[schema.EntityName]bool{}
	for _, e := range changed {
		if _, exists := m.Find(e.Name); exists {
			replaced[e.Name] = true
		}
	}
	all := snapshot[F]{}
	for kind, ofKind := range m.kinds {
		list := make([]keyedContent[F], 0, len(ofKind))
		for key, c := range ofKind {
			if !replaced[schema.EntityName{Kind: kind, Name: key}] {
				list = append(list, keyedContent[F]{key, c})
			}
		}
		all[kind] = list
	}
	return all
}

// sort sorts the entries of each kind by key.
func (s snapshot[F]) sort() {
	for _, list := range s {
		slices.SortFunc(list, func(a, b keyedContent[F]) int { return cmp.Compare(a.key, b.key) })
	}
}

// all yields the entries by kind, in their packed form.
func (s snapshot[F]) all(yield func(Entry[F]) bool) {
	for _, kind := range slices.Sorted(maps.Keys(s)) {
		for _, e := range s[kind] {
			if !yield(e.content.named(schema.EntityName{Kind: kind, Name: e.key}).packed()) {
				return
			}
		}
	}
}
