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

// isCustomerEntry reports whether an entry is a client, an account, or the file record of either.
func isCustomerEntry(name rules.EntityName) bool {
	about, _ := recorded(name)
	return about.Kind.IsCustomer()
}

func isDeletedCustomer(e Entry) bool { return e.Body == nil && isCustomerEntry(e.Name) }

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

// allValid reports whether there is no horizon from before the cluster grew together with another.
func (hs horizons) allValid() bool {
	for _, h := range hs.byNode {
		if !hs.isValid(h) {
			return false
		}
	}
	return true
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
	for _, h := range hs.byNode {
		if e.Version.Count <= h.Count && hs.isValid(h) && !hs.hasMissed(h, e.Version) && !h.hasSurvivor(e.Name) {
			return true
		}
	}
	return false
}

// replaces reports whether an entry is a tombstone that a horizon makes unnecessary.
func (hs horizons) replaces(e Entry) bool { return isDeletedCustomer(e) && hs.covers(e) }

// successor returns a horizon, still without survivors, that knows all that the present horizons know.
func (hs horizons) successor() *horizon {
	h := &horizon{Seen: map[string]uint64{}, Clusters: slices.Sorted(slices.Values(hs.clusters))}
	for _, earlier := range hs.byNode {
		h.Count = max(h.Count, earlier.Count)
		if hs.isValid(earlier) {
			h.AllSeen = max(h.AllSeen, earlier.AllSeen)
		}
	}
	for node, writes := range hs.writers {
		h.Seen[node] = writes.last
	}
	return h
}

// survivorsOf returns the Survivors of a horizon for the entries.
func survivorsOf(entries *entryMap) []byte {
	var hashes []uint64
	for name, e := range entries.All {
		if e.Body != nil && isCustomerEntry(name) {
			hashes = append(hashes, hashOfName(name))
		}
	}
	slices.Sort(hashes)
	survivors := make([]byte, 0, len(hashes)*hashBytes)
	for _, hash := range hashes {
		survivors = binary.BigEndian.AppendUint64(survivors, hash)
	}
	return survivors
}

// vouchesForOthers reports whether an entry tells a store that it has seen other entries. Such an entry must not be
// taken from a transfer that broke off.
func vouchesForOthers(e Entry) bool {
	return e.Name.Kind == writerRecord || e.Name.Kind == horizonRecord
}
