package driver

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

// beginAlone lets a node serve without knowing the others.
func (m *mesh) beginAlone(n *node) {
	n.mu.Lock()
	n.cfg.Announce = func(state membership.State, seq uint64) { n.self.State, n.self.Seq = state, seq }
	n.mu.Unlock()
	if err := n.Serve(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
}

func TestChecksWaitForTheCountersOfASecondHolder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		used, empty := m.add("used"), m.add("empty")
		m.beginAlone(used)
		m.beginAlone(empty)
		merged, err := ring.New(ring.Defaults(), []membership.NodeID{"empty", "used"})
		if err != nil {
			t.Fatal(err)
		}
		r, counter := rule(t, limit.DurabilityAuto, 1000), 0
		for merged.Owner(call(r, merged.Partition, counter).Partition) != merged.Index("empty") {
			counter++
		}
		for range 600 {
			_, _ = m.take(used, r, counter, patience)
		}
		used.filterMessages(func(msg transfer.Message, send func()) {
			if _, hasCounters := msg.(*transfer.AcquireReply); hasCounters {
				time.AfterFunc(10*time.Millisecond, send)
			} else {
				send()
			}
		})

		m.gossip()
		c := call(r, merged.Partition, counter)
		for used.table.Phase(c.Partition) == owner.Holding {
			time.Sleep(latency)
		}
		group, results := []owner.Call{*c, *c}, make([]owner.Result, 2)
		group[1].Joined = true
		now := m.clock.Now()
		empty.DecideFrame(now, now+int64(time.Second), group, results, answers{}, 1)
		if !errors.Is(results[0].Err, owner.ErrNotHolder) {
			t.Errorf("a request with two limits got %+v", results)
		}
		if v, err := m.take(empty, r, counter, time.Second); err != nil || v.Remaining != 399 {
			t.Errorf("a check that overtook its counter has %d remaining, want 399 (%v)", v.Remaining, err)
		}
	})
}
