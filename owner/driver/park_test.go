package driver

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A refund grows older while it waits for its partition: what was taken in a window
// that ends meanwhile is not given back to the next one, where others have been
// charged.
func TestParkedRefundsAge(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		r, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 9, Window: 10 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Until(time.Now().Truncate(10 * time.Second).Add(10*time.Second - 20*time.Millisecond)))
		b := m.add("b")
		m.gossip()
		i := 0
		m.mute("a", true)
		b.become(membership.Serving)
		for b.core.Phase(call(r, b.partition, i).Partition) != owner.Acquiring {
			i++
		}
		refund := call(r, b.partition, i)
		refund.Mode, refund.Age = algorithm.Refund, 2*time.Millisecond
		take := call(r, a.partition, i)
		take.Cost = 5
		charge := func() (v limit.Verdict) {
			now := m.clock.Now()
			if err := a.table.Decide(now, take, &v); err != nil || !v.Allowed {
				t.Fatalf("%+v, %v", v, err)
			}
			return v
		}
		charge()
		late, results := answers{make(chan owner.Result, 1)}, make([]owner.Result, 1)
		now := m.clock.Now()
		if b.DecideFrame(now, now+int64(time.Minute), []owner.Call{*refund}, results, late, 1); results[0].Err != owner.ErrLater {
			t.Fatalf("it does not wait: %+v", results[0])
		}
		time.Sleep(50 * time.Millisecond) // another window
		charge()
		m.mute("a", false)
		if got := <-late.got; got.Err != nil || got.Verdict.Remaining != 4 {
			t.Errorf("%+v; want 4 of 9 left", got)
		}
	})
}

// listening is an owner.ChargeListener. It records a charge as a result that is Taken.
type listening struct{ answers }

func (l listening) Charged(uint64, int) { l.got <- owner.Result{Taken: true} }

func TestTheCallerOfAParkedCallHearsOfTheChargeFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		m.join("a")
		rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 1, Window: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		b := m.add("b")
		m.gossip()
		m.mute("a", true)
		b.become(membership.Serving)
		key := 0
		for b.core.Phase(call(rule, b.partition, key).Partition) != owner.Acquiring {
			key++
		}
		park := func() <-chan owner.Result {
			late := listening{answers{make(chan owner.Result, 2)}}
			now := m.clock.Now()
			b.DecideFrame(now, now+int64(time.Minute), []owner.Call{*call(rule, b.partition, key)}, make([]owner.Result, 1), late, 1)
			return late.got
		}
		allowed := park()
		denied := park()
		m.mute("a", false)

		if got := <-allowed; !got.Taken {
			t.Fatalf("got %+v, want the notice of the charge", got)
		}
		if got := <-allowed; !got.Verdict.Allowed {
			t.Errorf("got %+v, want an allowed call", got)
		}
		if got := <-denied; got.Taken || got.Verdict.Allowed {
			t.Errorf("got %+v, want a denial without a charge", got)
		}

		// The partition can also arrive just after the table has refused a call. The call is then answered at once.
		late := listening{answers{make(chan owner.Result, 2)}}
		unreplicated, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 9, Window: time.Hour, Durability: limit.DurabilityNone})
		if err != nil {
			t.Fatal(err)
		}
		results := []owner.Result{{Err: owner.ErrNotHolder}}
		b.redirect(m.clock.Now()+int64(time.Minute), []owner.Call{*call(unreplicated, b.partition, key)}, results, late, 1)
		if !results[0].Verdict.Allowed || len(late.got) > 0 {
			t.Errorf("got %+v and %d notices, want an allowed call and no notice", results[0], len(late.got))
		}
	})
}
