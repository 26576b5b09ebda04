package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// shows has gossip show a and these others, as they were recorded.
func (p *peer) shows(others ...Record) {
	members := []membership.Member{{ID: "a", Boot: 1, Seq: p.Self().Seq, State: p.Self().State, Owner: true}}
	for _, r := range others {
		members = append(members, membership.Member{ID: r.ID, Boot: r.Boot, Seq: r.Seq, State: r.State, Owner: r.Owner})
	}
	p.Members(p.now, membership.NewView(members))
	p.drain()
}

func (p *peer) state(id membership.NodeID) membership.State { return p.view.find(id).State }

// The death of a member is newer than all that it said, also what gossip never brought.
func TestAMemberThatGossipDropsIsDead(t *testing.T) {
	p := newPeer(t)
	b := record("b", membership.Serving)
	p.shows(b)
	b.Seq = 7
	p.hear("b", &Members{Records: []Record{b}})
	p.pass(time.Duration(FenceAfter)) // or it would evidently be alive
	p.shows()
	if r := p.view.find("b").Record; r.State != Dead || r.Seq != 7 {
		t.Errorf("it is %+v", r)
	}
	b.Boot = 2
	p.shows(b)
	old := record("b", membership.Serving)
	p.shows(old) // gossip drops the later run, and shows the one before
	if r := p.view.find("b").Record; r.State != Dead || r.Boot != 2 {
		t.Errorf("it is %+v", r)
	}
}

// A member that gossip shows and that others have declared dead is told so, again and
// again, until it refutes.
func TestALivingMemberIsToldOfItsDeath(t *testing.T) {
	p := newPeer(t)
	b := record("b", membership.Serving)
	p.shows(b)
	dead := b
	dead.State = Dead
	p.hear("c", &Members{Records: []Record{dead}})
	for range 3 {
		said[*Members](p, "b")
		p.pass(200 * time.Millisecond)
		if told := said[*Members](p, "b"); len(told) == 0 || !contains(told[0].Records, dead) {
			t.Fatalf("it is told %+v", told)
		}
	}
	b.Seq++
	p.hear("b", &Members{Records: []Record{b}})
	said[*Members](p, "b")
	p.pass(200 * time.Millisecond)
	if told := said[*Members](p, "b"); len(told) != 0 || p.state("b") != membership.Serving {
		t.Errorf("it is %v, and still told %+v", p.state("b"), told)
	}
}

func contains(records []Record, want Record) bool {
	for _, r := range records {
		if r.Age = 0; r == want {
			return true
		}
	}
	return false
}

// When a member announces that it serves again, its peers must change their rings together. Otherwise some
// of them send it checks for partitions that the others will not hand over yet.
func TestANewServingRecordEndsARefusal(t *testing.T) {
	for _, tt := range []struct {
		name          string
		before, after membership.State
		seq           uint64
		returns       bool
	}{
		{"it starts to serve", membership.Joining, membership.Serving, 2, true},
		{"its fence opens", membership.Serving, membership.Serving, 2, true},
		{"its old record is repeated", membership.Serving, membership.Serving, 1, false},
		{"it is still joining", membership.Joining, membership.Joining, 2, false},
		{"it drains", membership.Serving, membership.Draining, 2, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newPeer(t, record("b", tt.before), record("c", membership.Serving))
			p.Refused(p.now, "b")
			news := record("b", tt.after)
			news.Seq = tt.seq
			p.hear("c", &Members{Records: []Record{news}})

			inRing := p.view.ring.Index("b") >= 0
			dialed := slices.Contains(p.wants, Action(Dial{"b"}))
			if inRing != tt.returns || dialed != tt.returns {
				t.Errorf("b is in the ring: %v, and was dialed: %v; want both %v", inRing, dialed, tt.returns)
			}

			p.Refused(p.now, "b")
			p.hear("c", &Members{Records: []Record{news}})
			if !p.view.find("b").gone(p.now) {
				t.Error("the same record ended a later refusal")
			}
		})
	}
}

// The last record of a stand-in can arrive after the stand-in has exited.
func TestAStoppingNodeKeepsARefusal(t *testing.T) {
	p := newPeer(t, record("b", membership.Draining), record("c", membership.Draining))
	p.standIn.stopping = true
	p.Refused(p.now, "b")
	late := record("b", membership.Serving)
	late.Seq++
	p.hear("c", &Members{Records: []Record{late}})
	if !p.view.find("b").gone(p.now) {
		t.Error("a late record brought b back")
	}
}
