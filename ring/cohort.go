package ring

import (
	"slices"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/membership"
)

// WithCohorts returns a ring that knows which members are older than others. The function cohortOf returns 0 for the
// oldest members, and higher numbers for members that started later.
//
// Cohorts affect only [Ring.Elders] and [Ring.PreferredStandby]. If r has these cohorts already, WithCohorts returns r.
func (r *Ring) WithCohorts(cohortOf func(membership.NodeID) int) *Ring {
	var cohorts []int
	for i, id := range r.nodes {
		cohort := cohortOf(id)
		if cohort == 0 {
			continue
		}
		if cohorts == nil {
			cohorts = make([]int, len(r.nodes))
		}
		cohorts[i] = cohort
	}
	if slices.Equal(cohorts, r.cohorts) {
		return r
	}
	next := r.with(r.zones, cohorts)
	for i := range r.standby {
		next.standby[i].Store(r.standby[i].Load())
	}
	return next
}

// with returns a ring that has the same owners as r.
func (r *Ring) with(zones []string, cohorts []int) *Ring {
	return &Ring{
		nodes: r.nodes, owner: r.owner, zones: zones, cohorts: cohorts, fingerprint: r.fingerprint, builder: r.builder,
		standby:   make([]atomic.Pointer[[]int32], len(r.nodes)),
		preferred: make([]atomic.Pointer[[]int32], len(r.nodes)),
	}
}

// cohort returns the cohort of a member, or 0 if id is not a member.
func (r *Ring) cohort(id membership.NodeID) int {
	i := r.Index(id)
	if r.cohorts == nil || i == none {
		return 0
	}
	return r.cohorts[i]
}

// Elders returns the candidates that are in the oldest cohort among them, if that cohort is older than the given
// member's. Otherwise it returns nil.
func (r *Ring) Elders(id membership.NodeID, candidates []membership.NodeID) []membership.NodeID {
	own := r.cohort(id)
	oldest := own
	for _, candidate := range candidates {
		oldest = min(oldest, r.cohort(candidate))
	}
	if oldest == own {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(candidate membership.NodeID) bool { return r.cohort(candidate) != oldest })
}

// PreferredStandby is like [Ring.Standby], but chooses among the owner's [Ring.Elders] if it has any. The owner uses
// that node for the replica unless the elders are short of memory.
func (r *Ring) PreferredStandby(partition int) int {
	if r.cohorts == nil || len(r.nodes) < 2 || r.cohorts[r.owner[partition]] == 0 {
		return r.Standby(partition)
	}
	owner := int(r.owner[partition])
	table := r.preferred[owner].Load()
	if table == nil {
		table = r.preferredBy(owner)
	}
	if *table == nil {
		return r.Standby(partition)
	}
	return int((*table)[partition])
}

// preferredBy builds the table of standbys for a young owner. The table is nil if the owner has no elders.
func (r *Ring) preferredBy(owner int) *[]int32 {
	r.making.Lock()
	defer r.making.Unlock()
	if made := r.preferred[owner].Load(); made != nil {
		return made
	}
	var table []int32
	elders := r.Elders(r.nodes[owner], r.StandbyCandidates(r.nodes[owner], r.Zone(owner)))
	if elders != nil {
		table = r.builder.owners(elders, r.nodes)
	}
	for i := range r.nodes {
		if r.Zone(i) == r.Zone(owner) && r.cohorts[i] == r.cohorts[owner] {
			r.preferred[i].Store(&table) // they have the same elders
		}
	}
	return &table
}
