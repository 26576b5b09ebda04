package live

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Version 0.5.0 replaced the tombstones of customers with horizons. This version makes none, but applies those that
// are stored in its own file or in that of another node.
//
// A horizon says: "Of the customers written up to count 70, only these still exist." It replaces all their tombstones
// up to that count, and deletes what a node brings back, however long that node was away.
//
// A node that was away may also bring a customer whom nobody else has seen. To tell the two apart, each node keeps a
// writer record, and a horizon notes how far it has seen the writes of each node. In doubt the customer stays, because
// losing a customer is far worse than getting a deleted key back.
const (
	// A horizon record has the name of the node that made it, so that each side of a partition can have one.
	horizonRecord rules.EntityKind = "horizon"
	// A writer record has the name of a node, and the version of that node's latest change of a customer. Its body is
	// the count of the first such change.
	writerRecord rules.EntityKind = "writer"
)

const hashBytes = 8

// horizon is the body of a horizon record.
type horizon struct {
	Count     uint64            `json:"count"`
	Survivors []byte            `json:"survivors"` // sorted hashes of the names of the entries that exist
	AllSeen   uint64            `json:"all_seen"`  // the Count of the latest horizon for which no node was missing
	Seen      map[string]uint64 `json:"seen"`      // the count of each writer record
	Clusters  []string          `json:"clusters"`  // the ids of the cluster
}

func hashOfName(name rules.EntityName) uint64 { return fingerprintOf(Entry{Name: name}).name }

func (h *horizon) hasSurvivor(name rules.EntityName) bool {
	hash := hashOfName(name)
	_, found := sort.Find(len(h.Survivors)/hashBytes, func(i int) int {
		return cmp.Compare(hash, binary.BigEndian.Uint64(h.Survivors[i*hashBytes:]))
	})
	return found
}

// writeRange has the counts of a node's first and latest change of a customer.
type writeRange struct{ first, last uint64 }

// horizons has the records of a store that decide which customers have been deleted. Its maps are never changed.
type horizons struct {
	byNode   map[string]*horizon
	writers  map[string]writeRange
	clusters []string
}

// with returns the horizons after the changes, and reports whether a horizon is among the changes.
func (hs horizons) with(changed []Entry) (next horizons, hasNew bool) {
	writers := map[string]writeRange{}
	for _, e := range changed {
		switch e.Name.Kind {
		case horizonRecord:
			hs.byNode = maps.Collect(maps.All(hs.byNode))
			delete(hs.byNode, e.Name.Name)
			h := new(horizon)
			if json.Unmarshal(e.Body, h) == nil { // a horizon that cannot be read deletes nothing
				hs.byNode[e.Name.Name] = h
				hasNew = true
			}
		case writerRecord:
			writes := writeRange{last: e.Version.Count}
			_ = json.Unmarshal(e.Body, &writes.first) // if it cannot be read, all earlier writes count
			writers[e.Name.Name] = writes
		case clusterRecord:
			if !slices.Contains(hs.clusters, e.Name.Name) {
				hs.clusters = append(slices.Clip(hs.clusters), e.Name.Name)
			}
		}
	}
	if len(writers) > 0 {
		hs.writers = maps.Collect(maps.All(hs.writers))
		maps.Copy(hs.writers, writers)
	}
	return hs, hasNew
}

// isValid reports whether h may delete customers. When two clusters grow together, the horizon of one knows
// nothing of the other's customers, and would delete them all.
func (hs horizons) isValid(h *horizon) bool {
	return !slices.ContainsFunc(hs.clusters, func(id string) bool { return !slices.Contains(h.Clusters, id) })
}

// hasMissed reports whether h may have been made without knowing of the write with this version.
func (hs horizons) hasMissed(h *horizon, v Version) bool {
	if v.Node == fingerprintAuthor { // an earlier horizon has made this tombstone
		return false
	}
	writes, isRecorded := hs.writers[v.Node]
	if isRecorded && writes.first <= v.Count && v.Count <= writes.last {
		return v.Count > h.Seen[v.Node]
	}
	return v.Count > h.AllSeen // version 0.4.0 keeps no writer record
}

// covers reports whether a horizon says that a customer's entry is deleted. If the entry is a tombstone, it is not
// needed.
func (hs horizons) covers(e Entry) bool {
	if keyname.IsHidden(e.Name.Name) { // the survivors have the readable names
		return false
	}
	for _, h := range hs.byNode {
		if e.Version.Count <= h.Count && hs.isValid(h) && !hs.hasMissed(h, e.Version) && !h.hasSurvivor(e.Name) {
			return true
		}
	}
	return false
}

// replaces reports whether an entry is a tombstone that a horizon makes unnecessary.
func (hs horizons) replaces(e Entry) bool { return isDeletedCustomer(e) && hs.covers(e) }

// vouchesForOthers reports whether an entry tells a store that it has seen other entries. Such an entry must not be
// taken from a transfer that broke off.
func vouchesForOthers(e Entry) bool {
	return e.Name.Kind == writerRecord || e.Name.Kind == horizonRecord
}

// withWriterRecord adds this node's writer record to a write that changes a customer. Without the record, a horizon
// could take a new customer for a deleted one. That includes a horizon which this node has not seen yet. s.mu is held.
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
