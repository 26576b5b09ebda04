package driver

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestChecksThatCannotBeConfirmedUseNoQuota(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		time.Sleep(time.Second)
		one, fifty, thousand := rule(t, limit.DurabilityAuto, 1), rule(t, limit.DurabilityAuto, 50), rule(t, limit.DurabilityAuto, 1000)
		var held []int
		for i := 0; len(held) < 3; i++ {
			if a.table.Phase(call(one, a.partition, i).Partition) == owner.Holding {
				held = append(held, i)
			}
		}
		usedUp, retrying, withSlack := held[0], held[1], held[2]
		_, _ = m.take(a, one, usedUp, patience)

		failingClosed := func(r *algorithm.Rule, counter int) *owner.Call {
			c := call(r, a.partition, counter)
			c.FailsClosed = true
			return c
		}

		m.mute("b", true)
		for range 8 {
			var v limit.Verdict
			if err := a.wait(t.Context(), m.clock.Now()+int64(patience), failingClosed(fifty, retrying), &v); err == nil {
				t.Fatalf("confirmed without a replica: %+v", v)
			}
		}

		calls := []owner.Call{
			*failingClosed(one, usedUp),
			*failingClosed(thousand, withSlack),
			*failingClosed(fifty, retrying),
		}
		late, results := answers{make(chan owner.Result, 2)}, make([]owner.Result, len(calls))
		now := m.clock.Now()
		a.DecideFrame(now, now+int64(time.Second), calls, results, late, 1)
		if results[0].Err != nil || results[0].Verdict.Allowed || results[1].Err != nil || !results[1].Verdict.Allowed {
			t.Errorf("the checks that need no replica got %+v", results[:2])
		}
		if !errors.Is(results[2].Err, owner.ErrLater) || results[2].Taken {
			t.Errorf("the check that needs the replica got %+v", results[2])
		}

		group := []owner.Call{*failingClosed(thousand, withSlack), *call(one, a.partition, usedUp)}
		group[0].Cost, group[1].Joined = 100, true
		a.DecideFrame(now, now+int64(time.Second), group, results[:2], late, 2)
		if results[1].Err != nil || results[1].Verdict.Allowed {
			t.Errorf("a group with a limit that does not fail closed was split: %+v", results[:2])
		}

		// Only the first of the eight checks was counted, before the stall was noticed.
		m.mute("b", false)
		time.Sleep(200 * time.Millisecond)
		if len(late.got) != 1 {
			t.Fatal("the waiting check has no answer")
		}
		if r := <-late.got; !r.Verdict.Allowed || r.Verdict.Remaining != 48 {
			t.Errorf("the waiting check got %+v, want 48 remaining", r)
		}
	})
}
