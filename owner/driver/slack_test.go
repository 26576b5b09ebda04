package driver

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// perMinute returns a node with a standby, and a call for one of its counters. The rule allows 6,000 per minute, so
// its slack is 500 for checks and 60 for everything else. The standby knows that half of the limit is used.
func perMinute(t *testing.T, m *mesh) (*node, *owner.Call) {
	t.Helper()
	r, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 6000, Window: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return halfUsed(t, m, r)
}

// halfUsed is like perMinute, for any rule.
func halfUsed(t *testing.T, m *mesh, r *algorithm.Rule) (*node, *owner.Call) {
	t.Helper()
	a := m.join("a")
	m.join("b")
	time.Sleep(time.Second) // the copies are complete
	c := call(r, a.partition, 0)
	for i := 1; a.table.Phase(c.Partition) != owner.Holding; i++ {
		c = call(r, a.partition, i)
	}
	c.Cost = r.Capacity() / 2
	waitsForStandby(t, a, c)
	return a, c
}

// waitsForStandby decides a call, and reports whether its answer had to wait.
func waitsForStandby(t *testing.T, n *node, c *owner.Call) bool {
	t.Helper()
	late, results := answers{make(chan owner.Result, 1)}, make([]owner.Result, 1)
	now := n.cfg.Now()
	n.DecideFrame(now, now+int64(patience), []owner.Call{*c}, results, late, 0)
	result := results[0]
	waits := errors.Is(result.Err, owner.ErrLater)
	if waits {
		result = <-late.got
	}
	if result.Err != nil || !result.Verdict.Allowed {
		t.Fatalf("the result is %+v", result)
	}
	return waits
}

func TestOnlyChecksGetTheWholeSlack(t *testing.T) {
	const early, usual = 200 * time.Millisecond, time.Second
	for name, tt := range map[string]struct {
		mode   algorithm.Mode
		cost   int64
		waits  bool
		within time.Duration // for the batch, if the answer does not wait
	}{
		"check":             {algorithm.Take, 500, false, usual},
		"large check":       {algorithm.Take, 501, true, 0},
		"refund":            {algorithm.Refund, 60, false, early},
		"large refund":      {algorithm.Refund, 61, true, 0},
		"reset":             {algorithm.Refund, limit.MaxCost, true, 0},
		"settled cost":      {algorithm.Settle, 60, false, early},
		"high settled cost": {algorithm.Settle, 61, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMesh(t)
				defer m.stop()
				a, c := perMinute(t, m)
				var batches atomic.Int32
				a.filterMessages(func(msg transfer.Message, send func()) {
					if _, ok := msg.(*transfer.Replicate); ok {
						batches.Add(1)
					}
					send()
				})
				c.Mode, c.Cost = tt.mode, tt.cost
				if tt.mode == algorithm.Settle {
					c.Hold = algorithm.HoldRef{Kind: algorithm.Exact, Requester: 1, Serial: 1}
				}
				if waits := waitsForStandby(t, a, c); waits != tt.waits {
					t.Errorf("the answer waits: %v, want %v", waits, tt.waits)
				}
				time.Sleep(tt.within)
				if batches.Load() == 0 {
					t.Errorf("no batch was sent within %v", tt.within)
				}
			})
		})
	}
}

func TestAGlobalCheckWaitsBeyondOnePercentOfTheShare(t *testing.T) {
	whole, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 12_000, Window: time.Minute, Scope: limit.ScopeGlobal})
	if err != nil {
		t.Fatal(err)
	}
	share := whole.WithPart(whole.PartOf(0, 1, 2))
	for cost, want := range map[int64]bool{60: false, 61: true} {
		bubble.Test(t, func(t *testing.T) {
			m := newMesh(t)
			defer m.stop()
			a, c := halfUsed(t, m, share)
			c.Cost = cost
			if waits := waitsForStandby(t, a, c); waits != want {
				t.Errorf("at a cost of %d, the answer waits: %v, want %v", cost, waits, want)
			}
		})
	}
}

func TestALoanDoesNotGetTheSlackOfACheck(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a, c := perMinute(t, m)
		reply, replicated, err := a.Lend(m.clock.Now(), c, &borrow.Request{Lease: 7, Number: 1, Want: 100})
		if err != nil || reply.Right <= algorithm.TightSlack(c.Rule.Spec) {
			t.Fatalf("the loan is %+v, %v", reply, err)
		}
		if replicated == nil {
			t.Error("the loan does not wait for the standby")
		}
	})
}
