package transfer

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/ring"
)

// Times are in nanoseconds.
const (
	ms = int64(1e6)
	// AskDeadFor is how long after its death a member is still asked for counters: gossip
	// may be wrong about it.
	AskDeadFor = 60_000 * ms
	// joinerGrace is how long a member that joins may leave heartbeats without an answer.
	joinerGrace = 2_000 * ms
	neverThis   = int64(1) << 62
)

// member is a record and what this node alone knows of the member.
type member struct {
	Record
	died    int64 // when it died, as far as is known
	refused int64 // its process is gone, until then; see Core.Refused
	heard   int64 // when its latest message came
	told    int64 // when the latest heartbeat left that it has answered, with its records if they are others
	asked   int64 // when the latest heartbeat to it left
	missed  int   // heartbeats sent since its latest answer
	awaited int64 // the beat before the first of those
	unseen  int64 // since when gossip has not shown it, as far as this node looked; 0 while it does
	trip    int64 // how long a message to it and its answer take; see answered

	askedBack     int64  // when its latest heartbeat came
	latestTrip    int64  // the round trip of the latest heartbeat alone
	measured      int64  // when trip was computed
	replicated    int64  // when this node last sent it counters to keep as a standby
	gossiped      bool   // gossip has shown it, so this node has learned its address
	zone          string // as gossip has shown it
	clock         peerClock
	latestAttempt uint64 // the highest attempt number in its Acquire messages
	stall         stall

	lastState       membership.State // when it last answered a heartbeat
	suspected       int64            // when a missed heartbeat last caused a test of its link
	overdue         bool             // it has left a question about a partition unanswered
	cutOff          int64            // since when no route has led to it, or 0; see links.Table.CutOff
	hasServed       bool             // this node has seen it in the ring
	wasDraining     bool             // its latest record before its death said that it drains
	predecessor     *departure       // the latest earlier run that this node has seen in the ring, or nil
	stateAt         int64            // when this node learned of its current state
	accused         int64            // when another node said that it refuses connections
	presumedCrashed bool             // it has refused a connection, and answered no heartbeat since
	witnessed       int64            // when this node last answered a heartbeat that kept its fence open
	zoneFence       bool             // when it was last heard, fences needed a witness in another zone

	repairedSum      uint64 // see Heartbeat.RepairedSum
	repairRevoked    bool   // other nodes' records cannot mark it as repaired; see revokeRepair
	unconfirmedSince int64  // when it returned or joined, if no witness is known to have heard of that; see distrusts
	youngUntil       int64  // when its first minute as an owner ends; 0 if this node has never known it young
	youthPresumed    bool   // no record has confirmed youngUntil yet
	seenJoining      bool   // this node has seen it before it first served
}

// longestTrip bounds the time, for a heartbeat may have waited in a process that stood still.
const longestTrip = 200 * ms

// answered records the answer to the heartbeat that left at the given time. The longest round trip
// counts, and shrinks by an eighth with each beat: a distant or busy node may be silent for longer
// than a near node, whose answers come at once.
func (m *member) answered(left, now int64) {
	beats := max(1, (now-m.measured)/heartbeatEvery)
	remembered := int64(float64(m.trip) * math.Pow(7.0/8, float64(beats)))
	m.latestTrip = min(now-left, longestTrip)
	m.trip = max(m.latestTrip, remembered)
	m.measured = now
	m.told = max(m.told, left)
	m.missed = 0
	m.lastState = m.State
}

// gone says that no process answers under this record.
func (m *member) gone(now int64) bool { return m.State == Dead || now < m.refused || m.cutOff != 0 }

// hasExited reports whether the process has exited in order; see [Core.Exited].
func (m *member) hasExited() bool { return m.refused == neverThis }

// view is the members as this node sees them, itself included.
type view struct {
	members []member            // sorted by ID
	records []Record            // the same, to be sent; replaced as a whole
	staleAt int64               // when the times in them are too old
	sum     uint64              // of them
	owners  []membership.NodeID // those that own partitions, by ring
	ring    *ring.Ring

	regroupAt int64 // when the next cohort's first minute ends

	// These are computed when they are first needed, and are nil until then.
	placement  *placement
	successors []membership.NodeID // by partition, the owner in a ring without this node
}

func (v *view) find(id membership.NodeID) *member {
	i, ok := v.search(id)
	if !ok {
		return nil
	}
	return &v.members[i]
}

// findAt is like find, but it looks at the given index first, and updates that index.
func (v *view) findAt(index *int, id membership.NodeID) *member {
	if *index < len(v.members) && v.members[*index].ID == id {
		return &v.members[*index]
	}
	i, ok := v.search(id)
	if !ok {
		return nil
	}
	*index = i
	return &v.members[i]
}

// search avoids slices.BinarySearchFunc, which would copy a whole member for each comparison.
func (v *view) search(id membership.NodeID) (int, bool) {
	return sort.Find(len(v.members), func(i int) int { return strings.Compare(string(id), string(v.members[i].ID)) })
}

// put stores a record that is new or newer than what is known. It reports
// whether the node had no living record of that run before.
func (v *view) put(r Record, now int64) (came bool) {
	i, ok := v.search(r.ID)
	if !ok {
		v.members = slices.Insert(v.members, i, member{})
	}
	m := &v.members[i]
	came = r.State != Dead && (!ok || m.State == Dead || m.Boot != r.Boot)
	if m.Boot != r.Boot {
		*m = member{predecessor: m.lastOwner(now)} // another process
	}
	if r.State != Dead {
		m.wasDraining = r.State == membership.Draining
	}
	if r.State == Dead {
		m.died = r.died(now)
		r.FenceZone = cmp.Or(r.FenceZone, m.fenceZone())
	}
	if r.State != m.State {
		m.stateAt = now
	}
	m.seenJoining = m.seenJoining || r.State == membership.Joining && !m.hasServed
	m.hasServed = m.hasServed || r.owns()
	r.Stopped = r.Stopped || m.Stopped && m.Seq == r.Seq || m.presumedCrashed && r.State == Dead
	m.repairRevoked = m.repairRevoked && r.State == Dead
	r.Repaired = r.Repaired && r.State == Dead && !m.repairRevoked
	m.Record, m.Age, m.YoungFor = r, 0, 0
	v.records = nil
	return came
}

// drop forgets a member.
func (v *view) drop(id membership.NodeID) {
	if i, ok := v.search(id); ok {
		v.members, v.records = slices.Delete(v.members, i, i+1), nil
	}
}

// rebuild brings the ring up to date and reports whether it changed.
func (v *view) rebuild(make func([]membership.NodeID) *ring.Ring, now int64) bool {
	v.placement, v.successors = nil, nil
	var ids []membership.NodeID
	for i := range v.members {
		if m := &v.members[i]; m.owns() && !m.gone(now) {
			ids = append(ids, m.ID)
		}
	}
	if v.ring != nil && slices.Equal(ids, v.owners) {
		return false
	}
	v.owners, v.ring = ids, make(ids)
	return true
}

// owner is who should hold the partition; empty when nobody serves.
func (v *view) owner(p int) membership.NodeID { return v.ring.OwnerID(p) }
