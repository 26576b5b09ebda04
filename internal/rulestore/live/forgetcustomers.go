package live

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// Keys are rotated without end, so the tombstones of clients and accounts cannot stay forever. Once there are many,
// fingerprints replace the older ones. These tombstones have no date, so that they are not dropped by age like those
// of blocks.

// keptTombstones is how many of the latest tombstones of customers always stay. The older ones are replaced once they
// are as many.
const keptTombstones = 20_000

// isCustomerEntry reports whether an entry is a client, an account, or the file record of either.
func isCustomerEntry(name rules.EntityName) bool {
	about, _ := recorded(name)
	return about.Kind.IsCustomer()
}

func isDeletedCustomer(e Entry) bool { return e.Body == nil && isCustomerEntry(e.Name) }

// deletedCustomers summarizes a store's tombstones of customers.
type deletedCustomers struct {
	keep     int  // see keptTombstones
	count    int  // of the tombstones
	covered  bool // some of them may have a fingerprint
	replaced bool // a horizon may replace some of them
}

// noteCustomerFingerprints keeps s.customerFingerprints and s.deleted.covered up to date. s.mu is held.
func (s *Store) noteCustomerFingerprints(changed []Entry) {
	hasNewBatch := s.customerFingerprints.update(changed)
	s.deleted.covered = s.deleted.covered || hasNewBatch || slices.ContainsFunc(changed, s.customerFingerprints.covers)
}

// applyCustomerFingerprints is like [Store.applyFingerprints], but also leaves out the tombstones that the store has
// no use for. Nodes would otherwise hand the tombstones that they have just dropped back to each other. s.mu is held.
func (s *Store) applyCustomerFingerprints(later []Entry, now time.Time) []Entry {
	later, known := s.applyFingerprints(s.customerFingerprints, later, now)
	if len(known.batches) == 0 {
		return later
	}
	return slices.DeleteFunc(later, func(e Entry) bool {
		_, exists := s.entries.Find(e.Name)
		return !exists && known.covers(e)
	})
}

// forgetCustomers drops the tombstones of customers that are no longer needed, and replaces the older ones with
// fingerprints if there are many. The error is that of the file.
func (s *Store) forgetCustomers(now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.deleted.replaced {
		s.dropAll(s.horizons.replaces)
		s.deleted.replaced = false
	}
	if s.deleted.covered {
		s.dropAll(s.customerFingerprints.covers)
		s.deleted.covered = false
	}
	if s.deleted.count < 2*s.deleted.keep || !s.leads() {
		return nil
	}
	return s.replaceWithFingerprints(&s.customerFingerprints, s.olderCustomerTombstones(), now)
}

// dropAll drops the entries that are not needed. s.mu is held.
func (s *Store) dropAll(isUnneeded func(Entry) bool) {
	var names []rules.EntityName
	for name, e := range s.entries.All {
		if isUnneeded(e.Entry) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		s.drop(names)
	}
}

// olderCustomerTombstones returns the names of all tombstones of customers but the latest ones. Equal stores return the
// same names. s.mu is held.
func (s *Store) olderCustomerTombstones() []rules.EntityName {
	tombstones := make([]Entry, 0, s.deleted.count)
	for _, e := range s.entries.All {
		if isDeletedCustomer(e.Entry) {
			tombstones = append(tombstones, e.Entry)
		}
	}
	sort.Slice(tombstones, func(i, j int) bool {
		a, b := tombstones[i], tombstones[j]
		return cmp.Or(cmp.Compare(a.Version.Count, b.Version.Count), replicated.CompareNames(a.Name, b.Name)) < 0
	})
	names := make([]rules.EntityName, len(tombstones)-s.deleted.keep)
	for i := range names {
		names[i] = tombstones[i].Name
	}
	return names
}
