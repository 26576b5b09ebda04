package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

// zoneRules has the tier of llmCall, and a default tier whose limit is large enough for leases.
func zoneRules() *rulestest.Set {
	const forever = 100_000 * time.Hour
	tokens := rules.Rule{Name: "tokens", Algorithm: limit.FixedWindow, Limit: 10_000, Window: forever, Estimate: 2000, Durability: limit.DurabilitySync}
	total := rules.Rule{Name: "total", Algorithm: limit.FixedWindow, Limit: leasedLimit, Window: forever}
	return rulestest.MustNew(rules.Tier("default", total), rules.Tier("llm", rules.AtOnce("parallel", 4), tokens))
}

// The nodes have no data directories, so only handoffs and replicas can keep the counters.
func TestClusterGetsZonesAndLosesOne(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*memory, int){"killed": (*memory).kill, "silent": (*memory).isolate} {
		t.Run(name, func(t *testing.T) {
			if name != "killed" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { getZonesAndLoseOne(t, fail) })
		})
	}
}

func getZonesAndLoseOne(t *testing.T, fail func(*memory, int)) {
	m := newMemory()
	nodes := cluster(t, m, 4, zoneRules())
	for key := range callers {
		h, _ := reserve(t, nodes[0], llmCall(key))
		h.Settle(500)
	}
	time.Sleep(time.Second)
	earlierCalls := keepCalls(t, nodes[0], time.Hour)

	for i, zone := range []string{"a", "b", "c", "c"} {
		leaveAll(t, nodes[i])
		cfg := m.config(t, i, zoneRules())
		cfg.Join = []string{host(0), host(1)}
		cfg.Zone = zone
		cfg.Leases = true
		nodes[i] = start(t, cfg)
		settle(t, nodes...)
		time.Sleep(2 * time.Second) // until there are replicas
		wantHealthy(t, nodes[i])
	}
	wantReplicasInOtherZones(t, nodes)
	wantAllLeft(t, nodes[0], "parallel 3+1; tokens 7500+2000; ")
	settleCalls(t, nodes[0], earlierCalls)

	survivors := nodes[:2]
	defer stop(t, survivors...)
	runningCalls := keepCalls(t, nodes[0], time.Hour)
	busy := requestOwnedBy(t, nodes[3])
	var counted tally
	counted.ask(t, survivors, busy, 300)
	if counted.leased == 0 {
		t.Error("no check used a lease")
	}

	fail(m, 2)
	fail(m, 3)
	settle(t, survivors...)
	time.Sleep(5 * time.Second)
	nodes[2].close(t.Context())
	nodes[3].close(t.Context())

	wantReplicasInOtherZones(t, survivors)
	wantAllLeft(t, nodes[1], "parallel 3+1; tokens 7000+2000; ")
	settleCalls(t, nodes[1], runningCalls)
	wantAllLeft(t, nodes[1], "parallel 4+0; tokens 8500+0; ")

	// The default durability may lose 1% of the limit, and leases may leave 2% unused.
	busy.Peek = true
	used := leasedLimit - int(check(t, nodes[0], busy).Remaining)
	if used < counted.admitted-leasedLimit/100 || used > counted.admitted+leasedLimit/50 {
		t.Errorf("the leased counter shows %d requests, but %d were allowed", used, counted.admitted)
	}
}

// settleCalls settles each hold at a cost of 500.
func settleCalls(t *testing.T, n *Node, ids []string) {
	t.Helper()
	for _, id := range ids {
		err := n.Settle(t.Context(), id, 500)
		if err != nil {
			t.Errorf("hold %s: %v", id, err)
		}
	}
}

// requestOwnedBy returns a request in the default tier whose counter the node owns.
func requestOwnedBy(t *testing.T, n *Node) limit.Request {
	t.Helper()
	for i := range manyKeys {
		req := limit.Request{Key: keyed(i).Key}
		at, err := n.Locate(t.Context(), req)
		if err == nil && at.Owner == n.id() {
			return req
		}
	}
	t.Fatalf("%s owns none of the keys", n.Name())
	return limit.Request{}
}

// wantHealthy checks what a script would check before it restarts the next node.
func wantHealthy(t *testing.T, n *Node) {
	t.Helper()
	for _, p := range n.Status(t.Context()).Problems {
		if p.Severity != status.Notice {
			t.Errorf("%s: %s: %s", n.Name(), p.Severity, p.Text)
		}
	}
}

func wantReplicasInOtherZones(t *testing.T, nodes []*Node) {
	t.Helper()
	zones := map[membership.NodeID]string{}
	for _, n := range nodes[0].Status(t.Context()).Nodes {
		zones[membership.NodeID(n.ID)] = n.Zone
	}
	for _, n := range nodes {
		for _, p := range n.Partitions() {
			zone := zones[p.Standby]
			if p.Owner == n.id() && (zone == "" || zone == n.cfg.Zone) {
				t.Errorf("%s in zone %q has a replica in zone %q: %+v", n.Name(), n.cfg.Zone, zone, p)
				break
			}
		}
	}
}

// One of two zones goes silent, so an owner in the other zone cannot replicate. A client keeps trying through
// that owner's neighbor.
func TestRetriesWhileTheOtherZoneIsSilent(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		set := parseRules(t, `
tiers:
  default: [{name: closed, algorithm: sliding_window_log, limit: 30, window: 24h, on_failure: deny}]
  local: [{name: open, algorithm: sliding_window_log, limit: 30, window: 24h}]
`)
		m := newMemory()
		var nodes []*Node
		for i, zone := range []string{"a", "a", "b"} {
			cfg := m.config(t, i, set)
			cfg.Zone = zone
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)
		time.Sleep(2 * time.Second) // until there are replicas
		entry, owner := nodes[0], nodes[1].roster.Original().ID
		closed := limit.Request{Key: ownedBy(t, entry, "default", owner)}
		local := limit.Request{Key: ownedBy(t, entry, "local", owner), Tier: "local"}
		check(t, entry, limit.Request{Key: local.Key, Tier: local.Tier, Cost: 29})

		m.isolate(2)
		allowed := 0
		for range 6 {
			check(t, entry, closed)
			if check(t, entry, local).Allowed {
				allowed++
			}
		}
		m.heal(2)
		time.Sleep(2 * time.Second)

		if allowed > 1 {
			t.Errorf("local allowed %d requests of a client that had 1 left", allowed)
		}
		if v := check(t, entry, closed); v.Remaining != 29 {
			t.Errorf("%d are left, want 29: no denied request may count", v.Remaining)
		}
	})
}
