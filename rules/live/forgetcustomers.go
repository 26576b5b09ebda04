package live

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// This file makes and applies the horizons that horizon.go describes.

// keptTombstones is how many of the latest tombstones of customers always stay. A new horizon is made once it would
// replace as many.
const keptTombstones = 20_000

// keptForMissingNode is how many tombstones of customers stay while a node is missing. They decide exactly what
// becomes of that node's writes, and a horizon does not. But the node may never return.
const keptForMissingNode = 200_000

// deletedCustomers summarizes a store's tombstones of customers.
type deletedCustomers struct {
	keep           int         // see keptTombstones
	keepForMissing int         // see keptForMissingNode
	count          int         // of the tombstones
	examined       examination // the last one that found too few old tombstones for a horizon
	replaced       bool        // a horizon may replace some of them
}

// examination is what a search for old tombstones depends on.
type examination struct {
	tombstones   int
	nodesMissing bool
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

// withWriterRecord adds this node's writer record to a write that changes a customer. s.mu is held.
func (s *Store) withWriterRecord(written []Entry, version Version) []Entry {
	if !slices.ContainsFunc(written, func(e Entry) bool { return isCustomerEntry(e.Name) }) {
		return written
	}
	first := version.Count
	if writes, exists := s.horizons.writers[s.node]; exists {
		first = writes.first
	}
	return append(written, Entry{Name: rules.EntityName{Kind: writerRecord, Name: s.node}, Version: version, Body: asJSON(first)})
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
		if e.Body != nil && isCustomerEntry(e.Name) && known.covers(e) {
			// This is the lowest version that follows e, so a new customer with the same name wins.
			tombstones = append(tombstones, Entry{Name: e.Name, Version: Version{Count: e.Version.Count + 1, Node: fingerprintAuthor}, Body: nil})
		}
	}
	for _, e := range later {
		examine(e)
	}
	if hasNew {
		for _, e := range s.entries.All {
			examine(e.Entry)
		}
	}
	if len(tombstones) > 0 {
		later = s.entries.Later(append(later, tombstones...))
	}
	// Nodes would otherwise hand the tombstones that they have just dropped back to each other.
	return slices.DeleteFunc(later, func(e Entry) bool {
		_, exists := s.entries.Find(e.Name)
		return !exists && known.replaces(e)
	})
}

// forgetCustomers drops the tombstones that a horizon replaces, and makes a new horizon if it is time to. For
// areAllNodes, see [Rules.areAllNodes]. The error is that of the file.
func (s *Store) forgetCustomers(areAllNodes func([]membership.Member) bool) error {
	members := s.otherMembers()
	mayMakeHorizon := s.leads() && s.includesAllOf(members)
	nodesMissing := !areAllNodes(members)
	s.mu.Lock()
	defer s.mu.Unlock()
	var records []Entry
	if mayMakeHorizon {
		records = s.newHorizonRecords(members, nodesMissing)
	}
	if len(records) == 0 && !s.deleted.replaced {
		return nil
	}
	known, _ := s.horizons.with(records)
	var dropped []rules.EntityName
	for name, e := range s.entries.All {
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
	s.deleted.examined = examination{}
	return err
}

// newHorizonRecords returns a new horizon and the tombstones of those that it replaces, or nil if none is due.
// s.mu is held.
func (s *Store) newHorizonRecords(members []membership.Member, nodesMissing bool) []Entry {
	count, isDue := s.horizonCount(nodesMissing)
	needsRenewal := !nodesMissing && !s.horizons.allValid()
	if !isDue && !needsRenewal {
		return nil
	}
	h := s.horizons.successor()
	h.Count = max(h.Count, count)
	if slices.ContainsFunc(members, func(m membership.Member) bool { return m.Rules.Version < h.Count }) {
		return nil // that member's next write could be below the horizon
	}
	if !nodesMissing {
		h.AllSeen = h.Count
	}
	h.Survivors = survivorsOf(s.entries)
	own := rules.EntityName{Kind: horizonRecord, Name: s.node}
	records := []Entry{{Name: own, Version: Version{Count: s.Summary().Version + 1, Node: s.node}, Body: asJSON(h)}}
	for node := range s.horizons.byNode {
		if node != s.node {
			earlier := s.entries.Get(rules.EntityName{Kind: horizonRecord, Name: node})
			records = append(records, Entry{Name: earlier.Name, Version: Version{Count: earlier.Version.Count + 1, Node: mergeAuthor}, Body: nil})
		}
	}
	return records
}

// horizonCount returns the count up to which tombstones can be replaced, and false if they are too few. s.mu is held.
func (s *Store) horizonCount(nodesMissing bool) (count uint64, isDue bool) {
	keep := s.deleted.keep
	this := examination{s.deleted.count, nodesMissing}
	if s.deleted.count < 2*keep || this == s.deleted.examined || nodesMissing && s.canWaitForNodes() {
		return 0, false
	}
	next := s.horizons.successor()
	counts := make([]uint64, 0, s.deleted.count)
	for _, e := range s.entries.All {
		if !isDeletedCustomer(e.Entry) {
			continue
		}
		if !nodesMissing || !s.horizons.hasMissed(next, e.Version) {
			counts = append(counts, e.Version.Count)
		}
	}
	slices.Sort(counts)
	older := 0
	if len(counts) > keep {
		older, _ = slices.BinarySearch(counts, counts[len(counts)-keep])
	}
	if older < keep {
		s.deleted.examined = this
		return 0, false
	}
	return counts[older-1], true
}

// canWaitForNodes reports whether there is room to keep all tombstones for the nodes that are missing. s.mu is held.
func (s *Store) canWaitForNodes() bool {
	writable := s.room.half()
	hasRoom := s.entries.Len() < writable.entries*3/4 && s.entries.Bytes() < writable.bytes*3/4
	return hasRoom && s.deleted.count < s.deleted.keepForMissing
}
