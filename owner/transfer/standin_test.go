package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// steppingDown is node a, which stood in for b and has just stepped down.
func steppingDown(t *testing.T) *peer {
	t.Helper()
	p := newPeer(t, record("b", membership.Draining))
	p.deny("b")
	p.Drain(p.now)
	if !p.StandsIn() {
		t.Fatal("the node does not stand in")
	}
	p.StepDown(p.now)
	if p.StandsIn() || p.Drained() {
		t.Fatalf("after StepDown, StandsIn is %v and Drained is %v", p.StandsIn(), p.Drained())
	}
	return p
}

func TestStandInResumesWithoutASuccessor(t *testing.T) {
	p := steppingDown(t)
	p.pass(time.Duration(successorWait) + 200*time.Millisecond)
	if !p.StandsIn() {
		t.Error("no node serves")
	}
}

func TestStandInStepsDownForGood(t *testing.T) {
	p := steppingDown(t)
	p.Learn(p.now, []Record{{ID: "b", Boot: 1, Seq: 2, State: membership.Serving, Owner: true}})
	p.Learn(p.now, []Record{{ID: "b", Boot: 1, Seq: 3, State: membership.Draining, Owner: true}})
	p.pass(time.Duration(successorWait) + 200*time.Millisecond)
	if p.StandsIn() {
		t.Error("the node takes the counters back")
	}
}
