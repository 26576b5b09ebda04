package driver

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// held is the first n counters that a node holds, and lost the first that it does
// not.
func (n *node) held(count int, r *algorithm.Rule) (held []owner.Call, lost owner.Call) {
	for i := 0; len(held) < count || lost.Rule == nil; i++ {
		if c := call(r, n.partition, i); n.table.Phase(c.Partition) == owner.Holding {
			held = append(held, *c)
		} else {
			lost = *c
		}
	}
	held = held[:count]
	for i := 1; i < count; i++ {
		held[i].Joined = true
	}
	lost.Joined = true
	return held, lost
}

// The reply to a group waits for the copies of all its charges at once, and of one
// that is refused for none. A group of which a part is elsewhere is not for here,
// and does not wait.
func TestGroup(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		time.Sleep(time.Second)
		calls, lost := a.held(3, rule(t, limit.DurabilitySync, 2))
		results := make([]owner.Result, 3)
		late := answers{make(chan owner.Result, 9)}
		decide := func(calls []owner.Call) {
			now := m.clock.Now()
			a.DecideFrame(now, now+int64(patience), calls, results, late, 1)
		}
		for i := range 3 {
			began := time.Now()
			decide(calls)
			for _, r := range results {
				if want := i < 2; r.Verdict.Allowed != want || r.Taken != want || r.Err != map[bool]error{true: owner.ErrLater}[want] {
					t.Errorf("request %d: %+v", i+1, r)
				}
			}
			time.Sleep(2 * latency)
			synctest.Wait()
			if n := len(late.got); n != map[bool]int{true: 3}[i < 2] {
				t.Errorf("request %d: %d late answers", i+1, n)
			}
			for range len(late.got) {
				if r := <-late.got; r.Err != nil || !r.Verdict.Allowed || time.Since(began) != 2*latency {
					t.Errorf("request %d: %+v after %v", i+1, r, time.Since(began))
				}
			}
		}
		decide([]owner.Call{calls[0], calls[1], lost})
		for _, r := range results {
			if _, ok := errors.AsType[*transfer.NotMine](r.Err); !ok || r.Taken {
				t.Errorf("a part is elsewhere: %+v", r)
			}
		}
		fresh, _ := a.held(6, rule(t, limit.DurabilitySync, 2))
		fresh[3].Joined = false
		now := m.clock.Now()
		a.DecideFrame(now, now+int64(patience), fresh[3:], results, late, 1)
		time.Sleep(10 * latency)
		if len(late.got) != 3 {
			t.Errorf("%d late answers to a group of three: %+v", len(late.got), results)
		}
	})
}

// A charge whose replica never comes has no answer. Its caller knows that it was charged,
// and can give it back.
func TestLateReplicaOfAGroupIsTaken(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		time.Sleep(time.Second)
		calls, _ := a.held(2, rule(t, limit.DurabilitySync, 9))
		results, late := make([]owner.Result, 2), answers{make(chan owner.Result, 9)}
		m.mute("b", true)
		now := m.clock.Now()
		a.DecideFrame(now, now+int64(latency), calls, results, late, 1)
		for _, r := range results {
			if r.Err != owner.ErrLater || !r.Taken {
				t.Errorf("%+v", r)
			}
		}
		var v limit.Verdict
		alone, _ := a.held(1, rule(t, limit.DurabilitySync, 9))
		inbox, err := a.Decide(now, &alone[0], &v)
		if inbox == nil || err != nil || !v.Allowed {
			t.Fatalf("by itself: %+v, %v", v, err)
		}
		time.Sleep(2 * latency)
		if n := len(late.got) + len(inbox.Take(nil)); n > 0 {
			t.Errorf("%d are answered", n)
		}
	})
}
