package replicated

import (
	"cmp"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// This file finds out which entries one map lacks of another. Entries for another map are packed, and share their
// bodies with this map, so the caller must not change them.

// Has reports whether the map has the entry or a later one.
func (m *Map[F]) Has(e Entry[F]) bool {
	ours, exists := m.Find(e.Name)
	return exists && e.Stamp().Compare(ours.Stamp()) <= 0
}

// Later returns the latest entry of each name, if it is later than the map's. The result is unpacked, and sorted by
// [CompareNames]. Later overwrites the list.
func (m *Map[F]) Later(entries []Entry[F]) []Entry[F] {
	entries = slices.DeleteFunc(entries, m.Has)
	slices.SortFunc(entries, byNameLatestFirst)
	entries = slices.CompactFunc(entries, func(a, b Entry[F]) bool { return a.Name == b.Name })
	var previous Entry[F]
	for i, e := range entries {
		entries[i] = Share(e.unpacked(), previous)
		previous = entries[i]
	}
	return entries
}

// CompareNames orders names by key and then by kind, so that neighbors can share the memory of their key.
func CompareNames(a, b schema.EntityName) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
}

func byNameLatestFirst[F Format](a, b Entry[F]) int {
	if order := CompareNames(a.Name, b.Name); order != 0 {
		return order
	}
	return b.Stamp().Compare(a.Stamp())
}

// Stamps returns the stamps of all entries, for [Map.Newer] on another node.
func (m *Map[F]) Stamps() []Stamp[F] {
	stamps := make([]Stamp[F], 0, m.count)
	for _, e := range m.All {
		stamps = append(stamps, e.Stamp())
	}
	return stamps
}

// Newer returns what a map with these stamps lacks.
func (m *Map[F]) Newer(than []Stamp[F]) (entries []Entry[F]) {
	upToDate := map[schema.EntityKind]map[string]struct{}{}
	for kind := range m.kinds {
		upToDate[kind] = map[string]struct{}{}
	}
	for _, theirs := range than {
		if ours, exists := m.Find(theirs.Name); exists && theirs.Compare(ours.Stamp()) >= 0 {
			upToDate[theirs.Name.Kind][theirs.Name.Name] = struct{}{}
		}
	}
	for name, e := range m.All {
		if _, has := upToDate[name.Kind][name.Name]; !has {
			entries = append(entries, e.packed())
		}
	}
	return entries
}

// Snapshot returns what an empty map lacks. The result may be read while the map changes.
func (m *Map[F]) Snapshot() iter.Seq[Entry[F]] { return m.snapshot(nil).all }

// Since returns what a map with this digest lacks. It returns false unless the map [Map.Had] the digest.
func (m *Map[F]) Since(digest uint64) (entries []Entry[F], ok bool) {
	if digest == m.summary.Digest {
		return nil, true
	}
	i := m.journal.find(digest)
	if i < 0 {
		return nil, false
	}
	if digest == 0 { // the journal has no names for that; see noteChange
		return slices.Collect(m.Snapshot()), true
	}
	for name := range m.journal.since(i) {
		entries = append(entries, m.Get(name).packed())
	}
	return entries, true
}

// Had reports whether the map has this digest, or remembers having had it.
func (m *Map[F]) Had(digest uint64) bool {
	return digest == m.summary.Digest || m.journal.find(digest) >= 0
}

// EarlierDigests returns the digests that the map had before each of its last n changes.
func (m *Map[F]) EarlierDigests(n int) (digests []uint64) {
	moments := m.journal.moments
	for _, moment := range moments[max(0, len(moments)-n):] {
		digests = append(digests, moment.digest)
	}
	return digests
}

// Latest returns the digest that the map had last among those given, for [Map.Since]. It returns false if the map
// remembers none of them.
func (m *Map[F]) Latest(digests []uint64) (latest uint64, ok bool) {
	place := -1
	for _, digest := range digests {
		if digest == m.summary.Digest {
			return digest, true
		}
		i := m.journal.find(digest)
		if i > place && digest != 0 { // every map began with 0; comparing entries sends less
			latest, place = digest, i
		}
	}
	return latest, place >= 0
}
