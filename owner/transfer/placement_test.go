package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

type zones map[membership.NodeID]string

// showZones has gossip show serving members in these zones, and lets the members confirm their replicas.
func (p *peer) showZones(z zones) {
	p.cfg.Zone = z["a"]
	var members []membership.Member
	for id, zone := range z {
		members = append(members, membership.Member{ID: id, Boot: 1, Seq: 1, State: membership.Serving, Owner: true, Zone: zone})
	}
	p.Members(p.now, membership.NewView(members))
	p.drain()
	for id := range z {
		p.confirmAll(id)
	}
}

func TestTheStandbyIsWhereTheRingSays(t *testing.T) {
	for _, z := range []zones{
		{"a": "x", "b": "x", "c": "y"},
		{"a": "x", "b": "y", "c": "x"},
		{"a": "x", "b": "x", "c": ""},
		{"a": "", "b": "x", "c": "x"},
		{"a": "x", "b": "x", "c": "x"},
	} {
		p, _, _ := guarded(t)
		p.showZones(z)
		want := ringOf([]membership.NodeID{"a", "b", "c"}).WithZones(func(id membership.NodeID) string { return z[id] })
		for _, i := range owned(t, "a", "b", "c") {
			if got := p.Partition(i).Standby; got != want.Nodes()[want.Standby(i)] || p.Ring().Standby(i) != want.Standby(i) {
				t.Errorf("%v: the replica of partition %d is at %s", z, i, got)
			}
		}
	}
}

func TestOwnZoneConfirmsOnlyAfterTheOthersAreAbandoned(t *testing.T) {
	p, i, _ := guarded(t)
	p.showZones(zones{"a": "x", "b": "x", "c": "y"})
	p.chargeSync(t, i, "new")
	pass := func(d time.Duration) (confirmed []string) { // c answers heartbeats, but takes no batches
		for range d / (100 * time.Millisecond) {
			confirmed = append(confirmed, p.passWith(100*time.Millisecond, "b")...)
			p.hear("c", &HeartbeatReply{At: p.now})
		}
		return confirmed
	}
	if got := pass(9 * time.Second); len(got) > 0 || len(p.replied()) > 0 {
		t.Fatalf("the holder's own zone has confirmed %v", got)
	}
	pass(2 * time.Second)
	if p.Partition(i).Standby != "b" || len(p.replied()) != 1 {
		t.Error("a broken link to the other zone holds up replies forever")
	}
	if p.Unguarded() == 0 || p.drops("c", i) {
		t.Error("a replica in the holder's own zone passes for a complete replica")
	}
}

func TestAnAckReleasesRepliesOnlyFromAnotherZone(t *testing.T) {
	for zone, want := range map[string]int{"x": 0, "z": 1} {
		p, i := holder(t)
		p.showZones(zones{"a": "x", "b": "y", "c": zone})
		p.chargeSync(t, i, "new")
		p.hear("c", &Ack{[]Release{{i, 1, p.ask("c", i, true).Release}}})
		p.want(owner.Replica, i)
		p.hear("b", &Replicate{Batches: []Batch{{Partition: i}}}) // a late batch from an earlier holder
		if got := len(p.replied()); got != want {
			t.Errorf("new holder in zone %s: %d replies at the Ack, want %d", zone, got, want)
		}
		p.confirmAll("b")
		if got := len(p.replied()); got != 1-want {
			t.Errorf("new holder in zone %s: %d replies at the standby's receipt, want %d", zone, got, 1-want)
		}
	}
}

func TestAHandoffWithinAZoneGivesNoSecondSlack(t *testing.T) {
	for zone, want := range map[string]bool{"x": true, "z": false} {
		p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
		p.showZones(zones{"a": "x", "b": zone, "c": "y"})
		i := owned(t, "a", "b", "c")[0]
		old := newPeer(t)
		id := old.use(i, "k", rule(t, 1000, limit.DurabilityAuto))
		p.deny("c")
		held := Answer{Partition: i, Attempt: p.asked("b")[i].Attempt, Status: Held}
		p.hear("b", &AcquireReply{Answers: []Answer{held}})
		held.Pulled, held.Release, held.Chunk = true, 1, old.export(i, 0)
		p.hear("b", &AcquireReply{Answers: []Answer{held}})
		if waits, _ := p.Charge(i, id, 1, 10, "first"); waits != want {
			t.Errorf("old holder in zone %s: the first reply waits: %v", zone, waits)
		}
		p.confirmAll(p.Partition(i).Standby)
		if waits, _ := p.Charge(i, id, 1, 10, "second"); waits {
			t.Errorf("old holder in zone %s: replies still wait after the snapshot", zone)
		}
	}
}

func TestANodeThatLeavesIsNotReliedOn(t *testing.T) {
	p, i := holder(t)
	draining := record("b", membership.Draining)
	draining.Seq++
	p.Learn(p.now, []Record{draining, record("c", membership.Serving)})
	p.Become(p.now, membership.Draining)
	if got := p.Partition(i).Standby; got != "c" {
		t.Errorf("the standby is %s, which has no copy and is about to exit", got)
	}
	p.Depart(p.now)
	p.hear("c", &Replicate{})
	if len(said[*ReplicateReply](p, "c")) > 0 {
		t.Error("a node that has said goodbye still takes batches")
	}
}
