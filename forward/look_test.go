package forward

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// slowPeer answers every call, looks included, after a delay.
type slowPeer struct {
	delay  time.Duration
	answer batch.Answer
}

func (p slowPeer) Ask(calls []owner.Call, _ bool, _ int64, to *batch.Inbox, first int) {
	for i := range calls {
		time.AfterFunc(p.delay, func() {
			to.Put(first+i, &p.answer)
			to.Ring()
		})
	}
}

// An owner cannot be reached, and its standby takes 40 ms to deny. The denial is used, and another
// call of the batch does not wait for it.
func TestLookAfterAFailureHoldsUpNoOtherCall(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{
			other: slowPeer{0, batch.Answer{Err: ErrUnreachable}},
			third: slowPeer{40 * time.Millisecond, batch.Answer{Verdict: limit.Verdict{Limit: 10, RetryAfter: time.Hour}}},
			"d":   slowPeer{time.Millisecond, batch.Answer{Verdict: limit.Verdict{Allowed: true}}},
		})
		time.Sleep(fallback.TakeoverTime)
		calls := []owner.Call{
			unitOf(f.nameWithStandby(t, other, third), daily(t, 10)),
			unitOf(f.nameOf(t, "d"), daily(t, 10)),
		}
		var answers []string
		began := time.Now()
		f.DecideEach(t.Context(), calls, func(i int, v *limit.Verdict, _ error) {
			answers = append(answers, fmt.Sprint(i, v.Allowed, v.Source, time.Since(began)))
		})
		if got := fmt.Sprint(answers); got != "[1 true forwarded 1ms 0 false fallback 40ms]" {
			t.Error(got)
		}
	})
}

// Long after the ring has changed, a joiner still redirects to the old holder. The replica is where the old ring put it.
func TestLooksFindTheReplicaDuringASlowJoin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		joiner, p := joinerThatTakesFrom(t, other, third)
		f := newFixture(t, nil)
		unreachable := slowPeer{0, batch.Answer{Err: ErrUnreachable}}
		peers := map[membership.NodeID]Peer{
			other: unreachable,
			third: slowPeer{0, batch.Answer{Verdict: limit.Verdict{Limit: 10, RetryAfter: time.Hour}}},
		}
		f.publish(t, peers)
		peers[joiner] = slowPeer{0, batch.Answer{Err: &transfer.NotMine{Hint: other}}}
		f.publish(t, peers)
		time.Sleep(6 * fallback.TakeoverTime)

		if v := f.take(t, f.nameIn(p), daily(t, 10), 1); v.Allowed {
			t.Errorf("after the old holder failed: %+v", v)
		}
		if !(clusterView{f.Router}).IsRedirected(f.cfg.Now(), p) {
			t.Error("the joiner gets no corrections, although it is about to inherit the tallies")
		}
		if holder, _ := f.RedirectedTo(p); holder != other {
			t.Errorf("the calls were redirected to %q", holder)
		}
		peers["another"] = unreachable
		f.publish(t, peers)
		if holder, _ := f.RedirectedTo(p); holder != other {
			t.Errorf("after another change of the ring, the calls were redirected to %q", holder)
		}
		time.Sleep(fallback.TakeoverTime)
		if _, ok := f.RedirectedTo(p); ok {
			t.Error("a redirect is remembered for too long")
		}
	})
}

// joinerThatTakesFrom returns a fourth node, and a partition that it takes over from a holder with the given standby.
// In the new ring, the partition has another standby.
func joinerThatTakesFrom(t *testing.T, holder, standby membership.NodeID) (joiner membership.NodeID, partition int) {
	before := ringOf(t, self, holder, standby)
	for i := range 100 {
		joiner = membership.NodeID(fmt.Sprint("joiner-", i))
		after := ringOf(t, self, holder, standby, joiner)
		for p := range before.Partitions() {
			wasThere := before.Owner(p) == before.Index(holder) && before.Standby(p) == before.Index(standby)
			if wasThere && after.Owner(p) == after.Index(joiner) && after.Standby(p) != after.Index(standby) {
				return joiner, p
			}
		}
	}
	t.Fatal("no such partition moves")
	return "", 0
}

// nameIn returns a counter of a partition.
func (f *fixture) nameIn(partition int) []byte {
	for i := 0; ; i++ {
		name := fmt.Appendf(nil, "counter-%d", i)
		if p, _, _ := f.Locate(name); p == partition {
			return name
		}
	}
}

// The node is stalled until after the deadline of a check. It still asks the standby, instead of using its share.
func TestAStalledNodeStillLooks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{
			other: slowPeer{4 * DefaultDeadline, batch.Answer{Err: ErrTimeout}},
			third: slowPeer{time.Millisecond, batch.Answer{Verdict: limit.Verdict{Limit: 10, RetryAfter: time.Hour}}},
		})
		if v := f.take(t, f.nameWithStandby(t, other, third), daily(t, 10), 1); v.Allowed {
			t.Errorf("%+v", v)
		}
	})
}

// A replica that may be incomplete allows a look without the mark of a tally, so the share decides.
func TestALookWithoutATallyAllowsNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{
			other: slowPeer{0, batch.Answer{Err: ErrUnreachable}},
			third: slowPeer{0, batch.Answer{Verdict: limit.Verdict{Allowed: true, Limit: 9, Remaining: 9}}},
		})
		for i := range 4 {
			if v := f.take(t, f.nameWithStandby(t, other, third), daily(t, 9), 1); v.Allowed != (i < 3) {
				t.Errorf("request %d: %+v", i+1, v)
			}
		}
	})
}

func unitOf(name []byte, rule *algorithm.Rule) owner.Call {
	return owner.Call{Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1}}
}

// nameWithStandby is a counter with this owner and this standby.
func (f *fixture) nameWithStandby(t testing.TB, ownerID, standbyID membership.NodeID) []byte {
	ring := f.routes.Load().ring
	for i := range 1000 {
		name := fmt.Appendf(nil, "counter-%d", i)
		partition, id, _ := f.Locate(name)
		if id == ownerID && ring.Standby(partition) == ring.Index(standbyID) {
			return name
		}
	}
	t.Fatalf("%s is no standby of %s", standbyID, ownerID)
	return nil
}
