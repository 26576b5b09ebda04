package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// youngPeer is node a, which has just begun to serve together with b. Node c is old.
func youngPeer(t *testing.T) (p *peer, mine []int) {
	b, c := record("b", membership.Serving), record("c", membership.Serving)
	b.YoungFor = youngFor
	p = newPeer(t, b, c)
	p.hear("c", &Members{Records: []Record{c}})
	p.deny("b")
	p.deny("c")
	p.converse(100*time.Millisecond, "b", "c")
	return p, owned(t, "a", "b", "c")
}

func (p *peer) standbys(partitions []int) (ids []membership.NodeID) {
	for _, i := range partitions {
		ids = append(ids, p.Partition(i).Standby)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func TestAYoungNodeSubstitutesForAStalledElder(t *testing.T) {
	p, mine := youngPeer(t)
	if got := p.standbys(mine); !slices.Equal(got, []membership.NodeID{"c"}) {
		t.Fatalf("the replicas are at %v", got)
	}
	p.chargeSync(t, mine[0], "new")
	got := p.passWith(100*time.Millisecond, "b")
	if !slices.Contains(got, "new") || len(p.replied()) != 1 {
		t.Errorf("b has confirmed %v", got)
	}
}

type fullStore struct{ Store }

func (fullStore) HasRoomFor(int) bool { return false }

func TestMemoryComesBeforeAge(t *testing.T) {
	p, mine := youngPeer(t)
	p.cfg.Store = fullStore{p.table}
	p.converse(300*time.Millisecond, "b", "c")
	if got := p.standbys(mine); !slices.Contains(got, "b") {
		t.Errorf("the replicas are at %v", got)
	}
}

func TestZonesComeBeforeAge(t *testing.T) {
	p, mine := youngPeer(t)
	p.showZones(zones{"a": "x", "b": "y", "c": "x"})
	if got := p.standbys(mine); !slices.Equal(got, []membership.NodeID{"b"}) {
		t.Errorf("the replicas are at %v", got)
	}
}

func TestNodesThatWaitedTogetherHaveTheSameAge(t *testing.T) {
	p := newPeer(t)
	p.Core = New(Config{Self: record("a", membership.Joining), Partitions: partitions, Ring: ringOf, Store: p.table, Chunk: 100}, p.now)
	b := record("b", membership.Joining)
	p.shows(b)
	b.Seq, b.State, b.YoungFor = 2, membership.Serving, youngFor
	p.hear("b", &Members{Records: []Record{b}})
	p.converse(2*time.Duration(cohortSpan), "b")
	p.Become(p.now, membership.Serving)
	if elders := p.placement().elders; elders != nil {
		t.Errorf("it prefers %v", elders)
	}
}

func TestAForwarderAsksForTheAgeOfANewOwner(t *testing.T) {
	p := newPeer(t)
	self := record("a", membership.Serving)
	self.Owner = false
	p.Core = New(Config{Self: self, Partitions: partitions, Ring: ringOf, Store: p.table, Chunk: 100}, p.now)
	b := record("b", membership.Serving)
	p.shows(b)
	p.converse(500*time.Millisecond, "b")
	p.shows(b, record("c", membership.Serving))
	if p.sumToTell() != 0 {
		t.Error("the next heartbeat does not ask for the records")
	}
}
