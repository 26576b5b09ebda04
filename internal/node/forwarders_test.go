package node

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// A node that only forwards owns nothing and limits all the same.
func TestForwarderOwnsNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, eachAlgorithm)
		nodes := cluster(t, m, 2, set)
		cfg := m.config(t, 2, set)
		cfg.Forwarder = true
		gateway := start(t, cfg)
		defer stop(t, append(nodes, gateway)...)
		if got := gateway.table.Stats().Holding; got != 0 {
			t.Errorf("holds %d partitions", got)
		}
		admitted := 0
		for i := range 150 {
			n := []*Node{gateway, nodes[0], nodes[1]}[i%3]
			if check(t, n, limit.Request{Key: "k"}).Allowed {
				admitted++
			}
		}
		if admitted != 100 {
			t.Errorf("admitted %d, want 100", admitted)
		}
	})
}

// Members that only forward answer by on_failure as well, so all members share a limit that has no replica.
func TestForwardersHaveTheirShareOfOnFailure(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, `tiers: {default: [{name: all, algorithm: fixed_window, limit: 12, window: 24h, durability: none}]}`)
		nodes := cluster(t, m, 2, set)
		for i := 2; i < 6; i++ {
			cfg := m.config(t, i, set)
			cfg.Forwarder = true
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		key := ownedBy(t, nodes[0], "", "node-1")
		m.isolate(1)
		defer m.heal(1)
		var asked sync.WaitGroup
		var admitted atomic.Int64
		for _, n := range append(nodes[2:], nodes[0]) {
			asked.Go(func() {
				for range 15 { // under a second: then the gossip finds out
					if v := check(t, n, limit.Request{Key: key}); v.Allowed && v.Source == limit.SourceFallback {
						admitted.Add(1)
					}
				}
			})
		}
		asked.Wait()
		if n := admitted.Load(); n != 10 {
			t.Errorf("5 of 6 nodes admitted %d of 12 by on_failure, want 2 each", n)
		}
	})
}

// Where nobody owns, on_failure would answer for ever: that is no readiness. When
// owners that there were are gone, it is what on_failure is for.
func TestSomebodyHasToOwn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		var log logged
		var gateways []*Node
		for i := range 2 {
			cfg := m.config(t, i, nil)
			cfg.Forwarder, cfg.Logger = true, log.logger()
			gateways = append(gateways, start(t, cfg))
		}
		defer stop(t, gateways...)
		for _, n := range gateways {
			if err := n.whyNotReady(); err == nil || !strings.Contains(err.Error(), "no member owns counters") {
				t.Errorf("%s: %v", n.Name(), err)
			}
		}
		if n := log.count("no member owns counters"); n != 2 {
			t.Errorf("logged %d times, want once a node", n)
		}
		cfg := m.config(t, 2, nil)
		cfg.Expect = 1 // the others own nothing
		owner := start(t, cfg)
		time.Sleep(time.Second)
		for _, when := range []string{"with an owner", "after it"} {
			for _, n := range gateways {
				if err := n.whyNotReady(); err != nil {
					t.Errorf("%s, %s: %v", n.Name(), when, err)
				}
			}
			if when == "with an owner" {
				m.kill(2)
				time.Sleep(10 * time.Second)
			}
		}
		owner.close(t.Context())
	})
}
