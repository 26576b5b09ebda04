package live

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// A write must notice that a node is missing, even if the node went away before the writer started or joined. So the
// store has a record for each node that has ever been a member. The records have no count, and are never deleted.
const (
	nodeRecord rules.EntityKind = "node"

	// maxNodeRecords bounds the records in a cluster whose nodes always get new names. From this number on, some node
	// is assumed to be missing.
	maxNodeRecords = 256

	// A node that is alone expects another node back for this long, and reports its writes as unconfirmed.
	missDrainedFor = 5 * time.Minute // the other node may be restarting
	missLostFor    = time.Hour
)

// roster follows which nodes come and go while this node runs.
type roster struct {
	changed chan struct{}

	mu      sync.Mutex
	present map[membership.NodeID]membership.State // by name
	away    map[membership.NodeID]time.Time        // until when the node is expected back
}

// newRoster returns a roster in which the remembered nodes are away.
func newRoster(self membership.NodeID, remembered []membership.NodeID, now time.Time) *roster {
	ro := &roster{changed: make(chan struct{}, 1), away: map[membership.NodeID]time.Time{}}
	for _, name := range remembered {
		if name != self {
			ro.away[name] = now.Add(missLostFor)
		}
	}
	return ro
}

// see takes the other members that there are now.
func (ro *roster) see(members []membership.Member, now time.Time) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	for name, state := range ro.present {
		missFor := missLostFor
		if state == membership.Draining {
			missFor = missDrainedFor
		}
		ro.away[name] = now.Add(missFor)
	}
	ro.present = make(map[membership.NodeID]membership.State, len(members))
	for _, m := range members {
		ro.present[m.Name()] = m.State
		delete(ro.away, m.Name())
	}
	for name := range ro.away {
		if len(ro.away) <= maxNodeRecords {
			break
		}
		delete(ro.away, name)
	}
	timing.Signal(ro.changed)
}

// names returns the nodes that are present or away.
func (ro *roster) names() []membership.NodeID {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return slices.AppendSeq(slices.Collect(maps.Keys(ro.away)), maps.Keys(ro.present))
}

// hasOthers reports whether another node is present, or is away and still expected back. A node that has just been lost
// counts as present until the next call of see.
func (ro *roster) hasOthers(now time.Time) bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	return len(ro.present) > 0 || slices.ContainsFunc(slices.Collect(maps.Values(ro.away)), now.Before)
}

// recordMembers adds a record for each node that this one has met.
func (r *Rules) recordMembers() {
	if others := r.roster.names(); len(others) > 0 && r.begun.Load() {
		r.recordNodes(append(others, membership.NodeID(r.cfg.Node)))
	}
}

// recordNodes adds the missing records.
func (r *Rules) recordNodes(names []membership.NodeID) {
	recorded := r.store.recordedNodes()
	names = slices.DeleteFunc(names, func(name membership.NodeID) bool { return slices.Contains(recorded, name) })
	slices.Sort(names)
	room := max(0, maxNodeRecords-len(recorded))
	var records []Entry
	for _, name := range names[:min(len(names), room)] {
		records = append(records, initialEntry(rules.EntityName{Kind: nodeRecord, Name: string(name)}, asJSON(true)))
	}
	if err := r.mergeAndWarn(records); err != nil {
		r.cfg.Logger.Warn("cannot record the names of the members", "error", err)
	}
}

// areAllNodes reports whether no node except this one and the given members can have writes.
func (r *Rules) areAllNodes(members []membership.Member) bool {
	recorded := r.store.recordedNodes()
	if len(members)+1 < r.cfg.Expect || len(recorded) >= maxNodeRecords {
		return false
	}
	given := map[membership.NodeID]bool{membership.NodeID(r.cfg.Node): true}
	for _, m := range members {
		given[m.Name()] = true
	}
	known := slices.Concat(recorded, r.roster.names())
	return !slices.ContainsFunc(known, func(name membership.NodeID) bool { return !given[name] })
}

// recordedNodes returns the names of the nodes that have a record.
func (s *Store) recordedNodes() (names []membership.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.entries.Keys(nodeRecord) {
		names = append(names, membership.NodeID(name))
	}
	return names
}
