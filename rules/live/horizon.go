package live

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/rules"
)

// Keys are rotated without end, so a store cannot remember each client or account that was deleted. It remembers
// which ones were not. A horizon says: "Of the customers written up to count 70, only these still exist." It replaces
// all their tombstones up to that count, and deletes what a node brings back, however long that node was away.
//
// A node that was away may also bring a customer whom nobody else has seen. To tell the two apart, each node keeps a
// writer record, and a horizon notes how far it has seen the writes of each node.
const (
	// A horizon record has the name of the node that made it, so that each side of a partition can have one.
	horizonRecord rules.EntityKind = "horizon"
	// A writer record has the name of a node, and the version of that node's latest change of a customer. Its body is
	// the count of the first such change.
	writerRecord rules.EntityKind = "writer"
)

const hashBytes = 8

// isCustomerEntry reports whether an entry is a client, an account, or the file record of either.
func isCustomerEntry(name rules.EntityName) bool {
	about, _ := recorded(name)
	return about.Kind.IsCustomer()
}

func isDeletedCustomer(e Entry) bool { return e.Body == nil && isCustomerEntry(e.Name) }

// horizon is the body of a horizon record.
type horizon struct {
	Count     uint64            `json:"count"`
	Survivors []byte            `json:"survivors"` // sorted hashes of the names of the entries up to Count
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

// allValid reports whether there is no horizon from before the cluster grew together with another.
func (hs horizons) allValid() bool {
	for _, h := range hs.byNode {
		if !hs.isValid(h) {
			return false
		}
	}
	return true
}

// hasMissed reports whether h was made without knowing of the write with this version.
func (hs horizons) hasMissed(h *horizon, v Version) bool {
	writes, isRecorded := hs.writers[v.Node]
	return isRecorded && writes.first <= v.Count && v.Count <= writes.last && v.Count > h.Seen[v.Node]
}

// covers reports whether a horizon says that a customer's entry is deleted. If the entry is a tombstone, it is not
// needed.
//
// An entry from a rule file is deleted even if the horizon has missed it. Every node applies its own copy of the
// file, so the entry is most likely from a version of the file that the cluster has left behind.
func (hs horizons) covers(e Entry, isFromFile bool) bool {
	for _, h := range hs.byNode {
		if e.Version.Count > h.Count || !hs.isValid(h) {
			continue
		}
		isNew := !isFromFile && hs.hasMissed(h, e.Version)
		if !isNew && !h.hasSurvivor(e.Name) {
			return true
		}
	}
	return false
}

// replaces reports whether an entry is a tombstone that a horizon makes unnecessary.
func (hs horizons) replaces(e Entry) bool { return isDeletedCustomer(e) && hs.covers(e, false) }

// next returns a horizon for the entries that reaches at least to count, and replaces all present horizons.
func (hs horizons) next(entries *entryMap, count uint64) *horizon {
	h := &horizon{Count: count, Seen: map[string]uint64{}, Clusters: slices.Sorted(slices.Values(hs.clusters))}
	for _, earlier := range hs.byNode {
		h.Count = max(h.Count, earlier.Count)
	}
	for node, writes := range hs.writers {
		h.Seen[node] = writes.last
	}
	var hashes []uint64
	for name, e := range entries.all {
		if e.Body != nil && e.Version.Count <= h.Count && isCustomerEntry(name) {
			hashes = append(hashes, hashOfName(name))
		}
	}
	slices.Sort(hashes)
	h.Survivors = make([]byte, 0, len(hashes)*hashBytes)
	for _, hash := range hashes {
		h.Survivors = binary.BigEndian.AppendUint64(h.Survivors, hash)
	}
	return h
}
