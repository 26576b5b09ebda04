package replicated

import (
	"cmp"
	"iter"
	"slices"
)

// This file finds out which entries one map lacks of another. Entries for another map are packed, and share their
// bodies with this map, so the caller must not change them.

// Has reports whether the map has the entry or a later one.
func (m *Map[N, F]) Has(e Entry[N, F]) bool {
	ours, exists := m.Find(e.Name)
	return exists && e.Stamp().Compare(ours.Stamp()) <= 0
}

// Later returns the latest entry of each name, if it is later than the map's. The result is unpacked, and sorted by
// [Map.CompareNames]. Later overwrites the list.
func (m *Map[N, F]) Later(entries []Entry[N, F]) []Entry[N, F] {
	entries = slices.DeleteFunc(entries, m.Has)
	slices.SortFunc(entries, m.byNameLatestFirst)
	entries = slices.CompactFunc(entries, func(a, b Entry[N, F]) bool { return a.Name == b.Name })
	var previous Entry[N, F]
	for i, e := range entries {
		entries[i] = Share(e.unpacked(), previous)
		previous = entries[i]
	}
	return entries
}

// CompareNames orders names by key and then by kind, so that neighbors can share the memory of their key.
func (m *Map[N, F]) CompareNames(a, b N) int {
	kindA, keyA := m.format.Split(a)
	kindB, keyB := m.format.Split(b)
	if order := cmp.Compare(keyA, keyB); order != 0 {
		return order
	}
	return cmp.Compare(kindA, kindB)
}

func (m *Map[N, F]) byNameLatestFirst(a, b Entry[N, F]) int {
	if order := m.CompareNames(a.Name, b.Name); order != 0 {
		return order
	}
	return b.Stamp().Compare(a.Stamp())
}

// Stamps returns the stamps of all entries, for [Map.Newer] on another node.
func (m *Map[N, F]) Stamps() []Stamp[N, F] {
	stamps := make([]Stamp[N, F], 0, m.count)
	for _, e := range m.All {
		stamps = append(stamps, e.Stamp())
	}
	return stamps
}

// Newer returns what a map with these stamps lacks.
func (m *Map[N, F]) Newer(than []Stamp[N, F]) (entries []Entry[N, F]) {
	upToDate := map[string]map[string]struct{}{}
	for kind := range m.kinds {
		upToDate[kind] = map[string]struct{}{}
	}
	for _, theirs := range than {
		if ours, exists := m.Find(theirs.Name); exists && theirs.Compare(ours.Stamp()) >= 0 {
			kind, key := m.format.Split(theirs.Name)
			upToDate[kind][key] = struct{}{}
		}
	}
	for name, e := range m.All {
		kind, key := m.format.Split(name)
		if _, has := upToDate[kind][key]; !has {
			entries = append(entries, e.packed())
		}
	}
	return entries
}

// Snapshot returns what an empty map lacks. The result may be read while the map changes.
func (m *Map[N, F]) Snapshot() iter.Seq[Entry[N, F]] { return m.snapshot(nil).all }

// Since returns what a map with this digest lacks. It returns false unless the map [Map.Had] the digest.
func (m *Map[N, F]) Since(digest uint64) (entries []Entry[N, F], ok bool) {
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
func (m *Map[N, F]) Had(digest uint64) bool {
	return digest == m.summary.Digest || m.journal.find(digest) >= 0
}

// EarlierDigests returns the digests that the map had before each of its last n changes.
func (m *Map[N, F]) EarlierDigests(n int) (digests []uint64) {
	moments := m.journal.moments
	for _, moment := range moments[max(0, len(moments)-n):] {
		digests = append(digests, moment.digest)
	}
	return digests
}

// Latest returns the digest that the map had last among those given, for [Map.Since]. It returns false if the map
// remembers none of them.
func (m *Map[N, F]) Latest(digests []uint64) (latest uint64, ok bool) {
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
