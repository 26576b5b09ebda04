package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

const endlessWindow = 100_000 * time.Hour

// longKey returns a key that fills the memory quickly.
func longKey(prefix string, i int) string { return fmt.Sprint(prefix, i, strings.Repeat("k", 500)) }

func allowedOf(t *testing.T, n *Node, req limit.Request, checks int) (allowed int) {
	t.Helper()
	for range checks {
		if check(t, n, req).Allowed {
			allowed++
		}
	}
	return allowed
}

func reportsFull(t *testing.T, n *Node) bool {
	return slices.ContainsFunc(n.Status(t.Context()).Problems, func(p status.Problem) bool {
		return p.Severity == status.Critical && strings.HasPrefix(p.Text, "Counter memory is full on")
	})
}

// floodUntil sends new keys to a node, each of which must be allowed.
func floodUntil(t *testing.T, n *Node, prefix string, done func() bool) {
	t.Helper()
	for i := 0; !done(); i++ {
		if v := check(t, n, limit.Request{Key: longKey(prefix, i)}); !v.Allowed {
			t.Fatalf("new key %d: %+v", i, v)
		}
	}
}

func TestFullNodeKeepsServingNewClients(t *testing.T) {
	t.Parallel()
	tier := func(name string, algorithm limit.Algorithm, onFailure limit.OnFailure) rules.Entry {
		return rules.Tier(name, rules.Rule{Name: "r", Algorithm: algorithm, Limit: 6, Window: 1000 * time.Hour, OnFailure: onFailure})
	}
	set := rulestest.MustNew(
		tier("default", limit.FixedWindow, limit.FailLocal),
		tier("token", limit.TokenBucket, limit.FailLocal),
		tier("counter", limit.SlidingWindowCounter, limit.FailLocal),
		tier("log", limit.SlidingWindowLog, limit.FailLocal),
		tier("allow", limit.FixedWindow, limit.FailAllow),
		tier("deny", limit.FixedWindow, limit.FailDeny),
		rules.Tier("slots", rules.Rule{Name: "r", Algorithm: limit.Concurrency, Limit: 6, Priority: 1}),
	)
	for _, size := range longtest.Size([]int{1}, []int{1, 2}) {
		bubble.Test(t, func(t *testing.T) {
			m, log := newMemory(), new(logged)
			var nodes []*Node
			for i := range size {
				cfg := m.config(t, i, set)
				cfg.Memory, cfg.FallbackCapacity, cfg.Logger = 1<<20, 1_000_000, log.logger()
				nodes = append(nodes, start(t, cfg))
			}
			defer stop(t, nodes...)
			settle(t, nodes...)
			n, share := nodes[0], 6/size
			early := limit.Request{Key: "early"}
			allowedOf(t, n, early, 4)

			floodUntil(t, n, "first", func() bool { return n.fallback.Forgotten() > 0 })
			// These keys are too long for any room that the flood has left.
			late := func(tier string) limit.Request {
				return limit.Request{Key: strings.Repeat("late", 128), Tier: tier}
			}
			want := map[string]int{"default": share, "token": share, "counter": share, "log": share, "allow": 10, "deny": 0}
			for tier, want := range want {
				if got := allowedOf(t, n, late(tier), 10); got != want {
					t.Errorf("%d nodes, tier %s: a new client gets %d, want %d", size, tier, got, want)
				}
			}
			wantSlots(t, n, late("slots"), share)
			wantSlots(t, n, late("slots"), share)

			wantRoomForHolds(t, n, 100)

			forgotten := n.fallback.Forgotten()
			floodUntil(t, n, "second", func() bool { return n.fallback.Forgotten() > forgotten })
			if got := allowedOf(t, n, early, 10); got != 2 {
				t.Errorf("%d nodes: a client with a counter gets %d more, want 2", size, got)
			}
			if got := allowedOf(t, n, late("default"), 10); got != 0 {
				t.Errorf("%d nodes: the flood gave a used-up client %d more", size, got)
			}

			time.Sleep(time.Second)
			if warnings := log.count("memory for counters is full"); warnings != size || !reportsFull(t, n) {
				t.Errorf("%d nodes: %d warnings, and status has %v", size, warnings, n.Status(t.Context()).Problems)
			}
			time.Sleep(2 * fullInterval)
			if log.count("no longer refusing new counters") != size || reportsFull(t, n) {
				t.Errorf("%d nodes: the alarm does not end with the refusals", size)
			}
		})
	}
}

// wantSlots checks how many requests a client may run at once, and ends them.
func wantSlots(t *testing.T, n *Node, req limit.Request, want int) {
	t.Helper()
	var running []*limit.Hold
	for range 10 {
		h, v, err := n.Reserve(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		if v.Allowed {
			running = append(running, h)
		}
	}
	if len(running) != want {
		t.Errorf("%d requests run at once, want %d", len(running), want)
	}
	for _, h := range running {
		h.Settle(0)
	}
	time.Sleep(time.Second)
}

// wantRoomForHolds checks that so many clients can each run a request at the same time.
func wantRoomForHolds(t *testing.T, n *Node, clients int) {
	t.Helper()
	for i := range clients {
		h, v, err := n.Reserve(t.Context(), limit.Request{Key: fmt.Sprint("runner", i), Tier: "slots"})
		if err != nil || !v.Allowed {
			t.Fatalf("client %d: %+v, %v", i, v, err)
		}
		defer h.Settle(0)
	}
}

func onceOrDeny() *rulestest.Set {
	once := rules.Rule{Name: "once", Algorithm: limit.FixedWindow, Limit: 1, Window: endlessWindow, OnFailure: limit.FailDeny}
	return rulestest.MustNew(rules.Tier("default", once))
}

func TestSmallNodesAcceptAllCountersOfLargerNodes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const keys, small = 500, 64 << 10
		m, set := newMemory(), onceOrDeny()
		large := cluster(t, m, 2, set)
		for i := range keys {
			check(t, large[0], limit.Request{Key: longKey("", i)})
		}
		wantAll := func(when string, nodes ...*Node) {
			t.Helper()
			for _, n := range nodes {
				if s := n.table.Stats(); s.Counters != keys || s.Bytes < 2*small {
					t.Errorf("%s: %s has %d of %d counters in %d bytes", when, n.Name(), s.Counters, keys, s.Bytes)
				}
			}
			for i := range keys {
				if v := check(t, nodes[0], limit.Request{Key: longKey("", i)}); v.Allowed || v.Source == limit.SourceFallback {
					t.Fatalf("%s: key %d gets %+v", when, i, v)
				}
			}
		}

		var configs []Config
		var nodes []*Node
		for i := range 2 {
			cfg := m.config(t, 2+i, set)
			cfg.Memory, cfg.DataDir = small, t.TempDir()
			configs = append(configs, cfg)
			nodes = append(nodes, start(t, cfg))
		}
		settle(t, slices.Concat(large, nodes)...)
		stop(t, large...)
		settle(t, nodes...)
		time.Sleep(5 * time.Second)
		wantAll("after the rollout", nodes...)

		stop(t, nodes...)
		for i := range configs {
			configs[i].Join, configs[i].Boot = []string{host(2) + ":7703", host(3) + ":7703"}, 0
		}
		nodes = startAll(t, configs...)
		defer stop(t, nodes...)
		settle(t, nodes...)
		time.Sleep(5 * time.Second)
		wantAll("after a restart from disk", nodes...)
	})
}

func TestOwnersKeepWithinTheSmallestDerivedMemory(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set, log := newMemory(), onceOrDeny(), new(logged)
		var nodes []*Node
		for i, mebibytes := range []uint16{64, 1} {
			cfg := m.config(t, i, set)
			cfg.Memory, cfg.derivedMemory = int64(mebibytes)<<20, mebibytes
			cfg.Logger = log.logger()
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)
		for i := range 2500 {
			check(t, nodes[0], limit.Request{Key: longKey("", i)})
		}
		time.Sleep(time.Second)
		if bytes := nodes[1].table.Stats().Bytes; bytes > 1<<20 || bytes < 1<<19 {
			t.Errorf("the node with 1 MiB has %d bytes", bytes)
		}
		if log.count("memory=64MiB memory_of_smallest_node=1MiB") != 1 {
			t.Error("the larger node does not say why it is full")
		}
	})
}

func TestExplicitMemoryWinsOverASmallerNodeWithAWarning(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, log := newMemory(), new(logged)
		explicit, derived := m.config(t, 0, onceOrDeny()), m.config(t, 1, onceOrDeny())
		explicit.Memory, explicit.Logger = 64<<20, log.logger()
		derived.Memory, derived.derivedMemory = 1<<20, 1
		nodes := []*Node{start(t, explicit), start(t, derived)}
		defer stop(t, nodes...)
		settle(t, nodes...)
		check(t, nodes[0], limit.Request{Key: "alice"})
		if got := log.count("another node has less memory"); got != 1 || nodes[0].table.Stats().MaxBytes <= derived.Memory {
			t.Errorf("%d warnings, and %+v", got, nodes[0].table.Stats())
		}
	})
}
