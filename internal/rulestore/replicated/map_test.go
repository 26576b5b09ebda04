package replicated

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

type name = schema.EntityName

func nameOf(kind, key string) name { return name{Kind: schema.EntityKind(kind), Name: key} }

// format packs the body "short" into a longer text, so that the tests notice if the two forms are confused.
type format struct{}

func (format) Pack(_ name, body []byte) []byte {
	if string(body) == "short" {
		return []byte("short, packed")
	}
	return body
}

func (format) Unpack(_ name, packed []byte) []byte {
	return bytes.TrimSuffix(packed, []byte(", packed"))
}

type (
	entry   = Entry[format]
	testMap = Map[format]
)

func newMap() *testMap { return New(Hash[format]) }

func merge(m *testMap, entries []entry) {
	if later := m.Later(slices.Clone(entries)); len(later) > 0 {
		m.Put(later, nil)
	}
}

// drawName and drawEntries choose among few values, so that names and versions often collide.
func drawName(t *rapid.T) name {
	return nameOf(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "kind"), rapid.SampledFrom([]string{"x", "y", "zz"}).Draw(t, "key"))
}

func drawEntries(t *rapid.T) []entry {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) entry {
		version := Version{rapid.Uint64Range(0, 6).Draw(t, "count"), rapid.SampledFrom([]string{"m", "n"}).Draw(t, "node")}
		body := rapid.SampledFrom([][]byte{nil, []byte("plain"), []byte("short")}).Draw(t, "body")
		return entry{drawName(t), version, body}
	}), 0, 8).Draw(t, "entries")
}

// model is the obvious implementation of a Map.
type model map[name]entry

func (m model) merge(entries []entry) {
	for _, e := range entries {
		if old, exists := m[e.Name]; !exists || e.Stamp().Compare(old.Stamp()) > 0 {
			m[e.Name] = e
		}
	}
}

func modelOf(m *testMap) model {
	entries := model{}
	for n, e := range m.All {
		entries[n] = e.Entry
	}
	return entries
}

// checkEqual compares a map with the model, and its totals with recomputed totals.
func checkEqual(t *rapid.T, m *testMap, want model) {
	t.Helper()
	if got := modelOf(m); !reflect.DeepEqual(got, want) {
		t.Fatalf("the map has %v, want %v", got, want)
	}
	var digest uint64
	size := 0
	for n, e := range want {
		digest += Hash(e.Stamp())
		size += len(n.Name) + len(format{}.Pack(n, e.Body))
		if m.Get(n).Stamp() != e.Stamp() || m.Summary().Version < e.Version.Count {
			t.Fatalf("the map has %v and %+v for %v", m.Get(n).Stamp(), m.Summary(), e)
		}
	}
	if m.Summary().Digest != digest || m.Bytes() != size || m.Len() != len(want) {
		t.Fatalf("digest %x, %d bytes and %d entries; want %x, %d and %d", m.Summary().Digest, m.Bytes(), m.Len(), digest, size, len(want))
	}
}

func TestLawMergeOrderDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entries := drawEntries(t)
		want := model{}
		want.merge(entries)
		atOnce, shuffled := newMap(), newMap()
		merge(atOnce, entries)
		twice := slices.AppendSeq(slices.Clone(entries), packedEntries(entries))
		for part := range slices.Chunk(rapid.Permutation(twice).Draw(t, "order"), rapid.IntRange(1, 4).Draw(t, "size")) {
			merge(shuffled, part)
		}
		checkEqual(t, atOnce, want)
		checkEqual(t, shuffled, want)
		if atOnce.Summary() != shuffled.Summary() {
			t.Fatalf("%+v differs from %+v", atOnce.Summary(), shuffled.Summary())
		}
	})
}

func TestLawTheMapFollowsTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, want := newMap(), model{}
		for range 6 {
			entries := drawEntries(t)
			later := m.Later(slices.Clone(entries))
			const maxEntries, maxBytes = 4, 30
			fits := m.Fits(later, maxEntries, maxBytes)
			count, size := m.Len(), m.Bytes()
			observed := maps.Clone(want)
			m.Put(later, func(old, next Stored[format]) {
				if !reflect.DeepEqual(old.Entry, observed[next.Name]) {
					t.Fatalf("Put says that it replaces %v, want %v", old, observed[next.Name])
				}
				observed[next.Name] = next.Entry
			})
			want.merge(entries)
			checkEqual(t, m, want)
			checkEqual(t, m, observed)
			if fits != (m.Len() <= count && m.Bytes() <= size || m.Len() <= maxEntries && m.Bytes() <= maxBytes) {
				t.Fatalf("Fits is %v for a change from %d entries and %d bytes to %d and %d", fits, count, size, m.Len(), m.Bytes())
			}

			dropped := drawName(t)
			m.Drop([]name{dropped})
			delete(want, dropped)
			checkEqual(t, m, want)
		}
	})
}

func TestLawNewerReturnsExactlyWhatIsLacking(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from, to := newMap(), newMap()
		merge(from, drawEntries(t))
		merge(to, drawEntries(t))
		want := modelOf(to)
		want.merge(slices.Collect(maps.Values(modelOf(from))))
		lacking := from.Newer(to.Stamps())
		if slices.ContainsFunc(lacking, to.Has) {
			t.Fatalf("%v has an entry that is not needed", lacking)
		}
		merge(to, lacking)
		checkEqual(t, to, want)
	})
}

func TestLawSinceUpdatesEveryEarlierCopy(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMap()
		var copies []*testMap
		var digests []uint64
		for range 4 {
			earlier := newMap()
			merge(earlier, slices.Collect(m.Snapshot()))
			copies = append(copies, earlier)
			digests = append(digests, m.Summary().Digest)
			merge(m, drawEntries(t))
		}
		latest, _ := m.Latest(rapid.Permutation(digests).Draw(t, "order"))
		if want := digests[len(digests)-1]; latest != want {
			t.Fatalf("the latest digest is %x, want %x", latest, want)
		}
		for _, earlier := range copies {
			lacking, ok := m.Since(earlier.Summary().Digest)
			if !ok || slices.ContainsFunc(lacking, earlier.Has) {
				t.Fatalf("Since returns %v, %v", lacking, ok)
			}
			merge(earlier, lacking)
			checkEqual(t, earlier, modelOf(m))
		}
	})
}

func TestDropForgetsEarlierDigests(t *testing.T) {
	m, x := newMap(), nameOf("a", "x")
	merge(m, []entry{{x, Version{1, "n"}, []byte("plain")}})
	withEntry := m.Summary().Digest
	merge(m, []entry{{x, Version{2, "n"}, nil}})
	withTombstone := m.Summary().Digest
	m.Drop([]name{x})
	if m.Had(withEntry) || !slices.Equal(m.EarlierDigests(9), []uint64{withTombstone}) || m.Summary().Version != 2 {
		t.Errorf("the map remembers %x and has %+v", m.EarlierDigests(9), m.Summary())
	}
}
