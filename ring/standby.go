package ring

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// WithZones returns a ring that places each standby outside its owner's zone. The function zoneOf returns a
// member's zone, or "" for a member that shares a zone with no other member.
//
// Zones change neither the owners nor the fingerprint. If r has these zones already, WithZones returns r.
func (r *Ring) WithZones(zoneOf func(membership.NodeID) string) *Ring {
	var zones []string
	for i, id := range r.nodes {
		zone := zoneOf(id)
		if zone == "" {
			continue
		}
		if zones == nil {
			zones = make([]string, len(r.nodes))
		}
		zones[i] = zone
	}
	if slices.Equal(zones, r.zones) {
		return r
	}
	return r.with(zones, r.cohorts)
}

// Zone returns the zone of the member with this index into Nodes, or "" if it has none.
func (r *Ring) Zone(node int) string {
	if r.zones == nil {
		return ""
	}
	return r.zones[node]
}

// StandbyCandidates returns the sorted members that may keep replicas for a node in the given zone. These
// are the members in other zones, or all other members if there is no other zone. The node itself
// need not be a member.
func (r *Ring) StandbyCandidates(id membership.NodeID, zone string) []membership.NodeID {
	var inside, outside []membership.NodeID
	for i, other := range r.nodes {
		switch {
		case other == id:
		case zone != "" && r.Zone(i) == zone:
			inside = append(inside, other)
		default:
			outside = append(outside, other)
		}
	}
	if len(outside) == 0 {
		return inside
	}
	return outside
}

// Standby returns the node that keeps the partition's replica, as an index into Nodes, or -1 if there
// are fewer than two members. It is the node that would own the partition if the owner's zone were gone.
// Without zones, or with only one zone, it is the node that would own the partition if the owner were gone.
//
// The first call for each owner builds a ring of the remaining members, which takes milliseconds.
func (r *Ring) Standby(partition int) int {
	if len(r.nodes) < 2 {
		return none
	}
	owner := r.owner[partition]
	table := r.standby[owner].Load()
	if table == nil {
		table = r.standbysOf(int(owner))
	}
	return int((*table)[partition])
}

// standbysOf builds the table of standbys for the partitions of one owner.
func (r *Ring) standbysOf(owner int) *[]int32 {
	r.making.Lock()
	defer r.making.Unlock()
	if made := r.standby[owner].Load(); made != nil {
		return made
	}
	candidates := r.StandbyCandidates(r.nodes[owner], r.Zone(owner))
	table := r.builder.owners(candidates, r.nodes)
	for i, id := range r.nodes {
		if _, isCandidate := slices.BinarySearch(candidates, id); !isCandidate {
			r.standby[i].Store(&table) // the members of one zone share the table
		}
	}
	return &table
}
