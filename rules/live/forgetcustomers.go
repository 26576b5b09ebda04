package live

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// This file makes and applies the horizons that horizon.go describes.

// keptTombstones is how many of the latest tombstones of customers always stay. A new horizon is made once it would
// replace as many.
const keptTombstones = 20_000

// deletedCustomers summarizes a store's tombstones of customers.
type deletedCustomers struct {
	keep     int  // see keptTombstones
	count    int  // of the tombstones
	examined int  // count when there last were too few old tombstones for a horizon
	replaced bool // a horizon may replace some of them
}

func (d *deletedCustomers) add(e Entry) {
	if isDeletedCustomer(e) {
		d.count++
	}
}

func (d *deletedCustomers) remove(e Entry) {
	if isDeletedCustomer(e) {
		d.count--
	}
}

// allKnowHorizons reports whether no member needs tombstones in order to delete a customer.
func (s *Store) allKnowHorizons() bool {
	lowest, found := s.lowestMember()
	return !found || level.Has(lowest.Level, level.Horizons)
}

// withWriterRecord adds this node's writer record to a write that changes a customer. s.mu is held.
func (s *Store) withWriterRecord(written []Entry, version Version) []Entry {
	if !slices.ContainsFunc(written, func(e Entry) bool { return isCustomerEntry(e.Name) }) {
		return written
	}
	first := version.Count
	if writes, exists := s.horizons.writers[s.node]; exists {
		first = writes.first
	}
	return append(written, Entry{rules.EntityName{Kind: writerRecord, Name: s.node}, version, asJSON(first)})
}

// noteHorizons keeps s.horizons and s.deleted.replaced up to date. s.mu is held.
func (s *Store) noteHorizons(changed []Entry) {
	next, hasNew := s.horizons.with(changed)
	s.horizons = next
	s.deleted.replaced = s.deleted.replaced || hasNew || slices.ContainsFunc(changed, next.replaces)
}

// applyHorizons returns the entries that a merge is to install, with a tombstone for each of them, and for each entry
// of the store, that a horizon has deleted. Both lists are sorted by name. s.mu is held.
func (s *Store) applyHorizons(later []Entry) []Entry {
	known, hasNew := s.horizons.with(later)
	if len(known.byNode) == 0 {
		return later
	}
	var tombstones []Entry
	examine := func(e Entry) {
		if e.Body != nil && isCustomerEntry(e.Name) && known.covers(e, s.isFromFile(e.Name, later)) {
			// This is the lowest version that follows e, so a new customer with the same name wins.
			tombstones = append(tombstones, Entry{e.Name, Version{e.Version.Count + 1, fingerprintAuthor}, nil})
		}
	}
	for _, e := range later {
		examine(e)
	}
	if hasNew {
		for _, e := range s.entries.all {
			examine(e.Entry)
		}
	}
	if len(tombstones) > 0 {
		later = s.later(append(later, tombstones...))
	}
	if !s.allKnowHorizons() {
		return later
	}
	// Nodes would otherwise hand the tombstones that they have just dropped back to each other.
	return slices.DeleteFunc(later, func(e Entry) bool {
		_, exists := s.entries.find(e.Name)
		return !exists && known.replaces(e)
	})
}

// isFromFile reports whether an entry is a file record, or has one in the store or among the sorted entries of a
// merge. s.mu is held.
func (s *Store) isFromFile(name rules.EntityName, later []Entry) bool {
	if !isRules(name) {
		return true
	}
	record := fileRecord(name)
	i, found := slices.BinarySearchFunc(later, record, func(e Entry, name rules.EntityName) int { return compareNames(e.Name, name) })
	if found {
		return later[i].Body != nil
	}
	return s.entries.get(record).Body != nil
}

// forgetCustomers drops the tombstones that a horizon replaces, and makes a new horizon if it is time to. The error
// is that of the file.
func (s *Store) forgetCustomers() error {
	if !s.allKnowHorizons() {
		return nil
	}
	mayMakeHorizon := s.leads() && s.includesAll()
	s.mu.Lock()
	defer s.mu.Unlock()
	var records []Entry
	if mayMakeHorizon {
		records = s.newHorizonRecords()
	}
	if len(records) == 0 && !s.deleted.replaced {
		return nil
	}
	known, _ := s.horizons.with(records)
	var dropped []rules.EntityName
	for name, e := range s.entries.all {
		if known.replaces(e.Entry) {
			dropped = append(dropped, name)
		}
	}
	if len(dropped) > 0 {
		s.drop(dropped)
	}
	err := s.save(records)
	if len(records) > 0 {
		s.install(records, s.Rules())
	}
	s.deleted.replaced = false
	s.deleted.examined = 0
	return err
}

// newHorizonRecords returns a new horizon and the tombstones of those that it replaces, or nil if none is due.
// s.mu is held.
func (s *Store) newHorizonRecords() []Entry {
	count, isDue := s.horizonCount()
	if !isDue && s.horizons.allValid() {
		return nil
	}
	if slices.ContainsFunc(s.otherMembers(), func(m membership.Member) bool { return m.Rules.Version < count }) {
		return nil // that member's next write could be below the horizon
	}
	own := rules.EntityName{Kind: horizonRecord, Name: s.node}
	records := []Entry{{own, Version{s.Summary().Version + 1, s.node}, asJSON(s.horizons.next(&s.entries, count))}}
	for node := range s.horizons.byNode {
		if node != s.node {
			earlier := s.entries.get(rules.EntityName{Kind: horizonRecord, Name: node})
			records = append(records, Entry{earlier.Name, Version{earlier.Version.Count + 1, mergeAuthor}, nil})
		}
	}
	return records
}

// horizonCount returns the count up to which tombstones can be replaced, and false if they are too few. s.mu is held.
func (s *Store) horizonCount() (count uint64, isDue bool) {
	keep := s.deleted.keep
	if s.deleted.count < 2*keep || s.deleted.count == s.deleted.examined {
		return 0, false
	}
	counts := make([]uint64, 0, s.deleted.count)
	for _, e := range s.entries.all {
		if isDeletedCustomer(e.Entry) {
			counts = append(counts, e.Version.Count)
		}
	}
	slices.Sort(counts)
	older, _ := slices.BinarySearch(counts, counts[len(counts)-keep])
	if older < keep {
		s.deleted.examined = s.deleted.count
		return 0, false
	}
	return counts[older-1], true
}
