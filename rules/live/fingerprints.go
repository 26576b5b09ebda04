package live

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// A dropped tombstone leaves a fingerprint of 16 bytes: a hash of its name, and its count. If a node returns with an
// earlier write of that name, the fingerprint deletes the entry again. Fingerprints are replicated in batches. A
// batch is a record whose name starts with a date, and whose body is a JSON string in base64.
const (
	fingerprintRecord rules.EntityKind = "fingerprints"

	fingerprintAuthor = "(deleted)" // of a tombstone that was made from a fingerprint

	fingerprintBytes    = 16
	maxBatch            = 50_000
	maxFingerprints     = 400_000
	keepFingerprintsFor = 365 * 24 * time.Hour
)

type fingerprint struct{ name, count uint64 }

func fingerprintOf(e Entry) fingerprint {
	sum := sha256.Sum256([]byte(e.Name.String()))
	return fingerprint{binary.LittleEndian.Uint64(sum[:]), e.Version.Count}
}

// fingerprintsIn returns how many fingerprints a batch has.
func fingerprintsIn(batch Entry) int { return len(batch.Body) * 3 / 4 / fingerprintBytes }

// fingerprints has the content of all batches in a store.
type fingerprints struct {
	batches map[rules.EntityName]Entry
	sorted  []fingerprint // by name, and then the highest count first
}

// update takes the batches among the changed entries, and reports whether there were any.
func (f *fingerprints) update(changed []Entry) (updated bool) {
	for _, e := range changed {
		if e.Name.Kind != fingerprintRecord {
			continue
		}
		updated = true
		f.batches[e.Name] = e
		if e.Body == nil {
			delete(f.batches, e.Name)
		}
	}
	if !updated {
		return false
	}
	total := 0
	for _, batch := range f.batches {
		total += fingerprintsIn(batch)
	}
	f.sorted = make([]fingerprint, 0, total)
	for _, batch := range f.batches {
		var data []byte
		_ = json.Unmarshal(batch.Body, &data) // a batch that cannot be read deletes nothing
		for ; len(data) >= fingerprintBytes; data = data[fingerprintBytes:] {
			f.sorted = append(f.sorted, fingerprint{binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])})
		}
	}
	slices.SortFunc(f.sorted, func(a, b fingerprint) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(b.count, a.count))
	})
	return true
}

// deletedAt returns the count of the latest dropped tombstone with the entry's name, or 0.
func (f *fingerprints) deletedAt(e Entry) uint64 {
	if _, isListed := listedName(e.Name); !isListed || len(f.sorted) == 0 {
		return 0
	}
	i, found := slices.BinarySearchFunc(f.sorted, fingerprintOf(e).name, func(p fingerprint, name uint64) int {
		return cmp.Compare(p.name, name)
	})
	if !found {
		return 0
	}
	return f.sorted[i].count
}

// covers reports whether a fingerprint makes a tombstone unnecessary.
func (f *fingerprints) covers(tombstone Entry) bool {
	return f.deletedAt(tombstone) >= max(tombstone.Version.Count, 1)
}

// tombstoneFor returns a new tombstone if the entry was deleted after it was written.
func (f *fingerprints) tombstoneFor(e Entry, now time.Time) (Entry, bool) {
	count := f.deletedAt(e)
	if e.Body == nil || count <= e.Version.Count {
		return Entry{}, false
	}
	author := dated(fingerprintAuthor, overdueTime(now))
	return Entry{Name: e.Name, Version: Version{Count: count, Node: author}}, true
}

// expired returns tombstones for the batches that are too old or too many.
func (f *fingerprints) expired(now time.Time) (tombstones []Entry) {
	newestFirst := slices.SortedFunc(maps.Values(f.batches), func(a, b Entry) int {
		return cmp.Or(b.Version.Compare(a.Version), cmp.Compare(b.Name.Name, a.Name.Name))
	})
	oldestKept := dateOf(now.Add(-keepFingerprintsFor))
	total := 0
	for _, batch := range newestFirst {
		total += fingerprintsIn(batch)
		if total > maxFingerprints || batch.Name.Name < oldestKept {
			tombstones = append(tombstones, successor(batch, nil, now))
		}
	}
	return tombstones
}

// newBatches returns the records for new fingerprints. Nodes that drop the same tombstones on the same day make the
// same records.
func newBatches(all []fingerprint, now time.Time) (batches []Entry) {
	slices.SortFunc(all, func(a, b fingerprint) int {
		return cmp.Or(cmp.Compare(a.count, b.count), cmp.Compare(a.name, b.name))
	})
	for part := range slices.Chunk(all, maxBatch) {
		data := make([]byte, 0, len(part)*fingerprintBytes)
		for _, p := range part {
			data = binary.LittleEndian.AppendUint64(data, p.name)
			data = binary.LittleEndian.AppendUint64(data, p.count)
		}
		sum := sha256.Sum256(data)
		name := rules.EntityName{Kind: fingerprintRecord, Name: fmt.Sprintf("%s %x", dateOf(now), sum[:8])}
		batches = append(batches, Entry{Name: name, Version: Version{Count: part[len(part)-1].count, Node: mergeAuthor}, Body: asJSON(data)})
	}
	return batches
}

// applyFingerprints returns the entries that a merge is to install, with a tombstone for each of them, and for each
// entry of the store, that a fingerprint has deleted. s.mu is held.
func (s *Store) applyFingerprints(later []Entry, now time.Time) []Entry {
	known := fingerprints{maps.Clone(s.fingerprints.batches), s.fingerprints.sorted}
	hasNewBatch := known.update(later)
	for i, e := range later {
		if tombstone, deleted := known.tombstoneFor(e, now); deleted {
			later[i] = tombstone
		}
	}
	if !hasNewBatch {
		return later
	}
	for _, e := range s.entries.All {
		if tombstone, deleted := known.tombstoneFor(e.Entry, now); deleted {
			later = append(later, tombstone)
		}
	}
	return s.entries.Later(later) // so that each name occurs once
}
