package node

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

const copyRules = `
tiers:
  default: [{name: daily, algorithm: sliding_window_log, limit: 12, window: 24h}]
  two:
    - {name: large, algorithm: sliding_window_log, limit: 12, window: 24h, always: true}
    - {name: small, algorithm: sliding_window_log, limit: 2, window: 24h, route_pattern: /small}
`

// clusterInZones starts a node in each of the zones. The zone "gateway" stands for a node that only forwards.
func clusterInZones(t *testing.T, m *memory, zones ...string) (nodes []*Node) {
	for i, zone := range zones {
		cfg := m.config(t, i, parseRules(t, copyRules))
		cfg.Zone = zone
		cfg.Forwarder = zone == "gateway"
		nodes = append(nodes, start(t, cfg))
	}
	time.Sleep(7 * time.Second) // until there are replicas, and earlier rings no longer count
	return nodes
}

// allowedAtOnce sends a request so many times in parallel, and returns how often it was allowed.
func allowedAtOnce(t *testing.T, n *Node, req limit.Request, times int) int {
	var allowed atomic.Int64
	var all sync.WaitGroup
	for range times {
		all.Go(func() {
			if check(t, n, req).Allowed {
				allowed.Add(1)
			}
		})
	}
	all.Wait()
	return int(allowed.Load())
}

func holdUnits(t *testing.T, n *Node, req limit.Request, units int64) *limit.Hold {
	req.Cost = units
	hold, v, err := n.Reserve(t.Context(), req)
	if err != nil || v.Held != units {
		t.Errorf("%s reserves %d: %+v, %v", req.Key, units, v, err)
	}
	return hold
}

// forClients runs f for several clients in parallel, so that their counters are on all pairs of nodes.
func forClients(f func(req limit.Request)) {
	var all sync.WaitGroup
	for i := range 12 {
		all.Go(func() { f(limit.Request{Key: fmt.Sprint("client-", i)}) })
	}
	all.Wait()
}

func TestClientsGetExactlyTheirLimitWhileANodeIsSilent(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := clusterInZones(t, m, "a", "a", "b", "gateway")
		defer stop(t, nodes...)
		m.isolate(1)
		defer m.heal(1)
		gateway := nodes[3]
		want := func(what string, req limit.Request, times, want int) {
			if got := allowedAtOnce(t, gateway, req, times); got != want {
				t.Errorf("%s, %s: %d of %d requests were allowed, want %d", req.Key, what, got, times, want)
			}
		}
		forClients(func(req limit.Request) {
			req.Key += " with two limits"
			req.Tier = "two"
			req.Route = "/small"
			want("two limits", req, 8, 2)
			time.Sleep(100 * time.Millisecond)
			req.Route = ""
			want("after denials by the other limit", req, 12, 10)
		})
		forClients(func(req limit.Request) {
			hold := holdUnits(t, gateway, req, 10)
			want("beside a hold", req, 3, 2)
			hold.Settle(4)
			time.Sleep(10 * time.Millisecond)
			want("after the hold", req, 3, 3)
			if _, err := gateway.Refund(t.Context(), req); err != nil {
				t.Errorf("%s: %v", req.Key, err)
			}
			want("after a refund", req, 6, 4)
			for range 60 {
				want("across the takeover", req, 1, 0)
				time.Sleep(50 * time.Millisecond)
			}
		})
	})
}

func TestAnOwnerThatWaitsForItsReplicaDeniesNobody(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := clusterInZones(t, m, "a", "a", "b")
		defer stop(t, nodes...)
		m.isolate(2)
		defer m.heal(2)
		for _, owner := range nodes[:2] {
			req := limit.Request{Key: ownedBy(t, nodes[0], "default", owner.id()), Cost: 2}
			for i := range 7 {
				if v := check(t, nodes[0], req); v.Allowed != (i < 6) || v.Remaining != max(0, int64(10-2*i)) {
					t.Errorf("request %d to %s: %+v", i+1, owner.id(), v)
				}
			}
		}
	})
}

// One of two zones goes silent, so every counter has a copy on this side, but half of them have no owner.
func TestTalliesAndCostsOutlastTheSplitWait(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := clusterInZones(t, m, "a", "a", "a", "b", "b")
		defer stop(t, nodes...)
		for _, i := range []int{3, 4} {
			m.isolate(i)
			defer m.heal(i)
		}
		forClients(func(req limit.Request) {
			holdUnits(t, nodes[0], req, 3).Settle(2)
			for range 3 {
				time.Sleep(18 * time.Second)
				began := time.Now()
				if got := allowedAtOnce(t, nodes[0], req, 3); got != 3 || time.Since(began) > 10*time.Millisecond {
					t.Errorf("%s: %d of 3 requests were allowed in %v", req.Key, got, time.Since(began))
				}
			}
			time.Sleep(25 * time.Second)
			req.Peek = true
			if v := check(t, nodes[1], req); !verdicts.ByOwner(v.Source) || v.Remaining != 1 {
				t.Errorf("%s after 11 of 12: %+v", req.Key, v)
			}
		})
	})
}

// Until the reports arrive, the owner would allow the same units again.
func TestReportsArriveRightAfterAShortStall(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := clusterInZones(t, m, "", "", "")
		defer stop(t, nodes...)
		req := limit.Request{Key: ownedBy(t, nodes[0], "default", nodes[2].id())}
		m.isolate(2)
		for range 6 {
			check(t, nodes[0], req)
		}
		m.heal(2)
		time.Sleep(30 * time.Millisecond)
		req.Peek = true
		if v := check(t, nodes[2], req); v.Remaining != 6 {
			t.Errorf("the owner has %d of 12 left after 6 requests", v.Remaining)
		}
	})
}
