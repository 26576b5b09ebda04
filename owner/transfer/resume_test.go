package transfer

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// holderAmongThree returns node a, which holds its partitions beside b and c.
func holderAmongThree(t *testing.T) (p *peer, mine []int) {
	p = newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	p.deny("b")
	p.deny("c")
	mine = owned(t, "a", "b", "c")
	p.want(owner.Holding, mine...)
	return p, mine
}

// resumeAfter lets time pass without any event, and then runs the overdue tick.
func (p *peer) resumeAfter(pause time.Duration) {
	p.now += int64(pause)
	p.Tick(p.now)
	p.drain()
}

func TestAResumedNodeNamesItsReplacement(t *testing.T) {
	p, mine := holderAmongThree(t)
	p.resumeAfter(8 * time.Second)
	others := ringOf([]membership.NodeID{"b", "c"})
	for _, i := range mine {
		p.wantRoute(i, Elsewhere, others.OwnerID(i))
	}
	p.hear("b", &HeartbeatReply{At: p.now})
	for _, i := range mine {
		p.wantRoute(i, Wait, "")
	}
}

func TestNobodyHasReplacedANodeAfterAShortPause(t *testing.T) {
	p, mine := holderAmongThree(t)
	p.resumeAfter(1500 * time.Millisecond)
	p.want(owner.Released, mine...)
	p.wantRoute(mine[0], Elsewhere, "")
}

func TestAResumedNodePassesOnNoStaleBatches(t *testing.T) {
	p, _ := holderAmongThree(t)
	passesOn := func(m Message) bool {
		p.wants = nil
		p.hear("b", &Relay{Route: []membership.NodeID{"b", "a", "c"}, Message: m})
		return slices.ContainsFunc(p.wants, func(a Action) bool {
			send, _ := a.(Send)
			_, relayed := send.Message.(*Relay)
			return relayed
		})
	}
	if !passesOn(&Replicate{}) {
		t.Error("a batch is not passed on")
	}
	p.resumeAfter(3 * time.Second)
	if passesOn(&Replicate{}) || !passesOn(&Heartbeat{}) {
		t.Error("after the pause, a batch is passed on, or a heartbeat is not")
	}
}

// A check that was sent into the silence would time out, and nobody would know whether it was counted.
func TestAnIsolatedNodeNamesOnlyAReplacementThatItReaches(t *testing.T) {
	p, mine := holderAmongThree(t)
	i := mine[0]
	for range 50 {
		p.pass(100 * time.Millisecond)
		if p.Fenced() {
			p.wantRoute(i, Elsewhere, "")
		}
	}
	replacement := ringOf([]membership.NodeID{"b", "c"}).OwnerID(i)
	p.hear(replacement, &ProbeReply{})
	p.wantRoute(i, Elsewhere, replacement)
}

// The peer that sends the probe has ignored all earlier heartbeats, so the order of the two messages matters.
func TestAFencedNodeFollowsAProbeReplyWithAHeartbeat(t *testing.T) {
	p, _ := holderAmongThree(t)
	wantAfterProbe := func(want ...Message) {
		t.Helper()
		p.wants = nil
		p.hear("b", &Probe{})
		if got := said[Message](p, "b"); !reflect.DeepEqual(got, want) {
			t.Errorf("sent %#v, want %#v", got, want)
		}
	}
	wantAfterProbe(&ProbeReply{})
	p.resumeAfter(8 * time.Second)
	p.pass(time.Millisecond)
	wantAfterProbe(&ProbeReply{}, &Heartbeat{At: p.now})
	p.hear("b", &HeartbeatReply{At: p.now})
	if p.Fenced() {
		t.Error("the answer to the heartbeat did not open the fence")
	}
}
