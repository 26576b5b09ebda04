package transfer

import (
	"testing"
	"time"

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
	if got := p.passWith(9*time.Second, "b"); len(got) > 0 || len(p.replied()) > 0 {
		t.Fatalf("the holder's own zone has confirmed %v", got)
	}
	p.passWith(2*time.Second, "b")
	if p.Partition(i).Standby != "b" || len(p.replied()) != 1 {
		t.Error("a broken link to the other zone holds up replies forever")
	}
}

func TestAnAckReleasesRepliesOnlyFromAnotherZone(t *testing.T) {
	for zone, want := range map[string]int{"x": 0, "z": 1} {
		p, i := holder(t)
		p.showZones(zones{"a": "x", "b": "y", "c": zone})
		p.chargeSync(t, i, "new")
		p.hear("c", &Ack{[]Release{{i, 1, p.ask("c", i, true).Release}}})
		p.want(owner.Replica, i)
		if got := len(p.replied()); got != want {
			t.Errorf("new holder in zone %s: %d replies at the Ack, want %d", zone, got, want)
		}
		p.confirmAll("b")
		if got := len(p.replied()); got != 1-want {
			t.Errorf("new holder in zone %s: %d replies at the standby's receipt, want %d", zone, got, 1-want)
		}
	}
}
