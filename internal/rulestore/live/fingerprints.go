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

	"github.com/ringlimit/ringlimit/internal/rules"
)

// A dropped tombstone leaves a fingerprint of 16 bytes: a hash of its name, and its count. If a node returns with an
// earlier write of that name, the fingerprint deletes the entry again. Fingerprints are replicated in batches. A
// batch is a record whose name starts with a date, and whose body is a JSON string in base64.
//
// Lists and customers have separate batches, so that a ban list cannot use up the room for deleted keys. Each of
// the two keeps up to maxFingerprints.
const (
	fingerprintRecord         rules.EntityKind = "fingerprints" // of entries of blocked and exempt, and of raises
	customerFingerprintRecord rules.EntityKind = "customerfingerprints"

	// fingerprintAuthor is the Node of a tombstone that was made from a horizon, or from the fingerprint of a list entry.
	fingerprintAuthor = "(deleted)"
	// forgottenAuthor is the Node of a tombstone that was made from the fingerprint of a customer. It must stay
	// as version 0.6.0 writes it, because nodes compare the digests of their entries.
	forgottenAuthor = "(forgotten)"

	fingerprintBytes    = 16
	maxBatch            = 50_000
	maxFingerprints     = 400_000
	keepFingerprintsFor = 365 * 24 * time.Hour // those of lists; see isTooOld
)

type fingerprint struct{ name, count uint64 }

func fingerprintOf(e Entry) fingerprint {
	sum := sha256.Sum256([]byte(e.Name.String()))
	return fingerprint{binary.LittleEndian.Uint64(sum[:]), e.Version.Count}
}

// fingerprintsIn returns how many fingerprints a batch has.
func fingerprintsIn(batch Entry) int { return len(batch.Body) * 3 / 4 / fingerprintBytes }

func isBatch(name rules.EntityName) bool {
	return name.Kind == fingerprintRecord || name.Kind == customerFingerprintRecord
}

// fingerprints has the content of a store's batches of one kind.
type fingerprints struct {
	kind    rules.EntityKind // of the batches
	batches map[rules.EntityName]Entry
	sorted  []fingerprint // by name, and then the highest count first
}

func newFingerprints(kind rules.EntityKind) fingerprints {
	return fingerprints{kind: kind, batches: map[rules.EntityName]Entry{}}
}

// appliesTo reports whether these fingerprints are responsible for an entry.
func (f *fingerprints) appliesTo(name rules.EntityName) bool {
	if f.kind == customerFingerprintRecord {
		return isCustomerEntry(name)
	}
	_, isListed := listedName(name)
	return isListed || isRaise(name)
}

// update takes the batches among the changed entries, and reports whether there were any.
func (f *fingerprints) update(changed []Entry) (updated bool) {
	for _, e := range changed {
		if e.Name.Kind != f.kind {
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
	if len(f.sorted) == 0 || !f.appliesTo(e.Name) {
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

// covers reports whether an entry is a tombstone that a fingerprint makes unnecessary.
func (f *fingerprints) covers(e Entry) bool {
	return e.Body == nil && f.deletedAt(e) >= max(e.Version.Count, 1)
}

// tombstoneFor returns a new tombstone if the entry was deleted after it was written.
func (f *fingerprints) tombstoneFor(e Entry, now time.Time) (Entry, bool) {
	count := f.deletedAt(e)
	if e.Body == nil || count <= e.Version.Count {
		return Entry{}, false
	}
	author := forgottenAuthor
	if f.kind == fingerprintRecord {
		author = dated(fingerprintAuthor, overdueTime(now))
	}
	return Entry{Name: e.Name, Version: Version{Count: count, Node: author}}, true
}

// isTooOld reports whether a batch has expired. Those of customers never do, because one node with a wrong clock would
// make the whole cluster forget which keys were revoked.
func isTooOld(batch Entry, now time.Time) bool {
	return batch.Name.Kind == fingerprintRecord && batch.Name.Name < dateOf(now.Add(-keepFingerprintsFor))
}

// expired returns tombstones for the batches that are too old or too many.
func (f *fingerprints) expired(now time.Time) (tombstones []Entry) {
	newestFirst := slices.SortedFunc(maps.Values(f.batches), func(a, b Entry) int {
		return cmp.Or(b.Version.Compare(a.Version), cmp.Compare(b.Name.Name, a.Name.Name))
	})
	total := 0
	for _, batch := range newestFirst {
		total += fingerprintsIn(batch)
		if total > maxFingerprints || isTooOld(batch, now) {
			tombstones = append(tombstones, successor(batch, nil, now))
		}
	}
	return tombstones
}

// newBatches returns the records for new fingerprints. Nodes that drop the same tombstones on the same day make the
// same records.
func (f *fingerprints) newBatches(all []fingerprint, now time.Time) (batches []Entry) {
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
		name := rules.EntityName{Kind: f.kind, Name: fmt.Sprintf("%s %x", dateOf(now), sum[:8])}
		batches = append(batches, Entry{Name: name, Version: Version{Count: part[len(part)-1].count, Node: mergeAuthor}, Body: asJSON(data)})
	}
	return batches
}

// replaceWithFingerprints drops tombstones, and adds to f the fingerprints that it lacks. The error is that of the
// file. s.mu is held.
func (s *Store) replaceWithFingerprints(f *fingerprints, tombstones []rules.EntityName, now time.Time) error {
	var missing []fingerprint
	for _, name := range tombstones {
		if e := s.entries.Get(name).Entry; !isBatch(name) && !f.covers(e) {
			missing = append(missing, fingerprintOf(e))
		}
	}
	s.drop(tombstones)
	batches := f.newBatches(missing, now)
	err := s.save(batches)
	if len(batches) > 0 {
		s.install(batches, s.Rules())
	}
	return err
}

// applyFingerprints returns the entries that a merge is to install, with a tombstone for each of them, and for each
// entry of the store, that a fingerprint has deleted. It also returns what f will be after the merge. s.mu is held.
func (s *Store) applyFingerprints(f fingerprints, later []Entry, now time.Time) ([]Entry, fingerprints) {
	f.batches = maps.Clone(f.batches)
	hasNewBatch := f.update(later)
	for i, e := range later {
		if tombstone, deleted := f.tombstoneFor(e, now); deleted {
			later[i] = tombstone
		}
	}
	if !hasNewBatch {
		return later, f
	}
	for _, e := range s.entries.All {
		if tombstone, deleted := f.tombstoneFor(e.Entry, now); deleted {
			later = append(later, tombstone)
		}
	}
	return s.entries.Later(later), f // so that each name occurs once
}
