package forward

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/internal/copies"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

func TestASteadyRateOfLateCallsIsNoOverload(t *testing.T) {
	var late lateCalls
	for i := range int64(10 * mostLateCalls) {
		if late.add(i * int64(time.Second) / mostLateCalls) {
			t.Fatalf("call %d is within the bound", i)
		}
	}
}

func TestAnOverloadEndsSoonAfterItsLastLateCall(t *testing.T) {
	const now = int64(time.Hour)
	var late lateCalls
	for i := range 100 * mostLateCalls {
		if late.add(now) != (i >= mostLateCalls) {
			t.Fatalf("call %d is judged wrongly", i)
		}
	}
	end := now + int64(overloadLasts)
	if !late.overloaded(end-1) || late.overloaded(end) {
		t.Errorf("the overload does not last %v", overloadLasts)
	}
}

// latePeer lets every call time out, and counts the looks that would start a tally.
type latePeer struct {
	silence time.Duration
	tallies *atomic.Int64
}

func (p latePeer) Silence() time.Duration { return p.silence }

func (p latePeer) Ask(calls []owner.Call, _ bool, _ int64, to *batch.Inbox, first int) {
	for i := range calls {
		if calls[i].Look && calls[i].Step == owner.TallyTake {
			p.tallies.Add(1)
		}
		to.Put(first+i, &batch.Answer{Err: ErrTimeout})
	}
	to.Ring()
}

func TestOnlyAnOverloadStopsTallies(t *testing.T) {
	const checks = 3 * mostLateCalls
	for silence, want := range map[time.Duration]int64{0: mostLateCalls, stalledAfter: checks} {
		bubble.Test(t, func(t *testing.T) {
			var tallies atomic.Int64
			peer := latePeer{silence, &tallies}
			f := newFixture(t, nil)
			f.publish(t, map[membership.NodeID]Peer{other: peer, third: peer})
			time.Sleep(copies.TakeoverTime)
			name := f.nameWithStandby(t, other, third)
			for range checks {
				f.take(t, name, daily(t, 1_000_000), 1)
			}
			overloaded := f.OwnersAreOverloaded(wall())
			if tallies.Load() != want || overloaded != (want < checks) {
				t.Errorf("after %v of silence: %d tallies, want %d; overloaded: %v", silence, tallies.Load(), want, overloaded)
			}
		})
	}
}
