package driver

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// reads has a node read counters from its disk that were used up a minute ago.
func (m *mesh) reads(n *node, r *algorithm.Rule, counters int) {
	at := m.clock.Now() - int64(time.Minute)
	for i := range counters {
		c := call(r, n.partition, i)
		state, _ := r.Take(algorithm.State{}, at, r.Capacity())
		n.Keep(c.Partition, at, []owner.Entry{{ID: c.ID, Name: c.Counter, Rule: r, State: r.Ship(state, at)}})
	}
}

// sees shows a node these members by gossip.
func (n *node) sees(others ...*node) {
	members := []membership.Member{n.self}
	for _, o := range others {
		members = append(members, o.self)
	}
	n.Members(membership.NewView(members))
}

// Who begins has the counters of all that wait, also of those of whom only others know.
func TestTheFirstBeginsWithAllDisks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a, b, c := m.add("a"), m.add("b"), m.add("c")
		r := rule(t, limit.DurabilityAuto, 5)
		m.reads(c, r, 20)
		b.sees(a, c)
		if err := a.Exchange(t.Context(), b.self); err != nil {
			t.Fatal(err)
		}
		if err := a.Serve(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			if v, err := m.take(a, r, i, patience); err != nil || v.Allowed {
				t.Errorf("counter %d: %+v, %v", i, v, err)
			}
		}
	})
}

// A node that is about to begin hears of a cluster that runs, and joins it. One of whom
// members do not answer is not told to begin.
func TestExchangeFindsWhoServes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		m.join("a")
		b, c := m.add("b"), m.add("c")
		b.sees(m.nodes["a"])
		c.sees(b)
		if err := c.Exchange(t.Context()); err != nil {
			t.Error(err)
		}
		d := m.add("d")
		m.mute("b", true)
		d.sees(b)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := d.Exchange(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("b says nothing: %v", err)
		}
	})
}

// A disk that comes late is merged by those who hold, be it another's or their own.
func TestALateDiskCounts(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a, b, r := m.join("a"), m.join("b"), rule(t, limit.DurabilityAuto, 5)
		m.reads(b, r, 20)
		time.Sleep(500 * time.Millisecond)
		denied := map[*node]int{}
		for i := range 20 {
			for _, n := range []*node{a, b} {
				if v, err := m.take(n, r, i, patience); v.Allowed {
					t.Errorf("counter %d was admitted again", i)
				} else if err == nil {
					denied[n]++
				}
			}
		}
		if denied[a] == 0 || denied[b] == 0 || denied[a]+denied[b] != 20 {
			t.Errorf("a denies %d of 20, b %d", denied[a], denied[b])
		}
	})
}
