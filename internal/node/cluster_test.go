package node

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	answers "github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

const eachAlgorithm = `
tiers:
  default:
    - {name: all, algorithm: sliding_window_log, limit: 100, window: 60s}
  counter:
    - {name: all, algorithm: sliding_window_counter, limit: 100, window: 60s}
  window:
    - {name: all, algorithm: fixed_window, limit: 100, window: 60s}
  bucket:
    - {name: all, algorithm: token_bucket, limit: 100, window: 30m}
  queue:
    - {name: all, algorithm: leaky_bucket, limit: 100, window: 30m, burst: 99}
`

// Whichever node is asked, one counter is charged.
func TestOneCounterWhicheverNodeIsAsked(t *testing.T) {
	t.Parallel()
	for _, tier := range []string{"", "counter", "window", "bucket", "queue"} {
		t.Run(tier, func(t *testing.T) {
			if tier != "" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				nodes := cluster(t, newMemory(), 3, parseRules(t, eachAlgorithm))
				defer stop(t, nodes...)
				admitted := 0
				for i := range 150 {
					if check(t, nodes[i%3], limit.Request{Key: "cust_42", Tier: tier}).Allowed {
						admitted++
					}
				}
				if admitted != 100 {
					t.Errorf("admitted %d, want 100", admitted)
				}
				refused := check(t, nodes[0], limit.Request{Key: "cust_42", Tier: tier})
				time.Sleep(refused.RetryAfter.Truncate(time.Millisecond) + time.Millisecond)
				if v := check(t, nodes[1], limit.Request{Key: "cust_42", Tier: tier}); !v.Allowed {
					t.Errorf("refused after waiting %v: %+v", refused.RetryAfter, v)
				}
			})
		})
	}
}

// A key used up is denied with the same numbers at every node.
func TestSameNumbersAtEveryNode(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, eachAlgorithm))
		defer stop(t, nodes...)
		for range 100 {
			check(t, nodes[0], limit.Request{Key: "k"})
		}
		want := check(t, nodes[0], limit.Request{Key: "k"})
		for _, n := range nodes {
			got := check(t, n, limit.Request{Key: "k"})
			if algorithm.RuleOf(got.Rule).ID() != algorithm.RuleOf(want.Rule).ID() { // each node has compiled its own
				t.Errorf("%s judges by rule %+v, %s by %+v", n.Name(), algorithm.RuleOf(got.Rule), nodes[0].Name(), algorithm.RuleOf(want.Rule))
			}
			got.Rule, got.Source, want.Source = want.Rule, 0, 0
			if got != want || got.Allowed {
				t.Errorf("%s says %+v, %s said %+v", n.Name(), got, nodes[0].Name(), want)
			}
		}
	})
}

func TestNodesAgreeOnOwners(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemoryWithRing(ring.Defaults()), 3, parseRules(t, eachAlgorithm))
		defer stop(t, nodes...)
		owned := map[membership.NodeID]int{}
		for i := range 1000 {
			req := limit.Request{Key: fmt.Sprintf("user-%d", i)}
			first, err := nodes[0].Locate(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range nodes[1:] {
				l, err := n.Locate(t.Context(), req)
				if err != nil || l.Owner != first.Owner || l.Partition != first.Partition {
					t.Fatalf("%s: %+v, %v; %s: %+v", n.Name(), l, err, nodes[0].Name(), first)
				}
			}
			owned[first.Owner]++
		}
		for id, n := range owned {
			if n < 200 || n > 470 {
				t.Errorf("%s owns %d of 1000", id, n)
			}
		}
	})
}

// A node that restarts fast after a crash, under its name and address, is the
// owner to the others under its new boot, with the counters it had.
func TestFastRestart(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		// A crash loses nothing of this limit.
		set := parseRules(t, "tiers: {default: [{name: all, algorithm: sliding_window_log, limit: 99, window: 1h}]}")
		nodes := cluster(t, m, 3, set)
		key := ownedBy(t, nodes[0], "", "node-2")
		for range 99 {
			check(t, nodes[0], limit.Request{Key: key})
		}
		nodes[2].close(t.Context()) // without leaving
		nodes[2] = start(t, m.config(t, 2, set))
		settle(t, nodes...)
		defer stop(t, nodes...)
		time.Sleep(time.Second) // settle cannot tell the old boot from the new one
		for _, n := range nodes {
			if v := check(t, n, limit.Request{Key: key}); v.Source == limit.SourceFallback || v.Allowed {
				t.Errorf("%s was not answered by the new boot, with its old counters: %+v", n.Name(), v)
			}
		}
	})
}

// When the owner does not answer, on_failure does, within the deadline.
func TestOwnerUnreachable(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, `
tiers:
  default:
    - {name: all, algorithm: token_bucket, limit: 6, window: 24h}
  allow:
    - {name: all, algorithm: token_bucket, limit: 9, window: 24h, on_failure: allow}
  deny:
    - {name: all, algorithm: token_bucket, limit: 9, window: 24h, on_failure: deny}
`))
		defer stop(t, nodes...)
		keys := map[string]string{}
		for _, tier := range []string{"default", "allow", "deny"} {
			keys[tier] = ownedBy(t, nodes[0], tier, "node-2")
		}
		m.isolate(2)
		defer m.heal(2)
		admitted := map[string]int{}
		began := time.Now()
		for range 8 { // under two seconds: then the gossip finds out
			for tier, key := range keys {
				if v := check(t, nodes[0], limit.Request{Key: key, Tier: tier}); v.Allowed {
					admitted[tier]++
				}
			}
		}
		if took := time.Since(began); took > 24*65*time.Millisecond {
			t.Errorf("24 checks took %v, want at most the deadline of 50 ms and a scan's delay each", took)
		}
		if admitted["default"] != 6 || admitted["allow"] != 8 || admitted["deny"] != 0 {
			t.Errorf("admitted %v, want 6 (the limit), 8 and 0", admitted)
		}
		if n := valuesOf(t, nodes[0].Registry())["ringlimit_forward_errors_total timeout"]; n != 24 {
			t.Errorf("the metric counts %v timeouts, want 24", n)
		}
	})
}

// ownedBy finds a key whose counter in the tier this node owns.
func ownedBy(t *testing.T, n *Node, tier string, id membership.NodeID) string {
	t.Helper()
	for i := range 1000 {
		key := fmt.Sprintf("key-%d", i)
		if l, err := n.Locate(t.Context(), limit.Request{Key: key, Tier: tier}); err == nil && l.Owner == id {
			return key
		}
	}
	t.Fatalf("%s owns none of 1000 keys", id)
	return ""
}

// A node that leaves decides until the others have heard: at no moment is one of
// its keys without an owner's verdict.
func TestLeave(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, eachAlgorithm))
		key := ownedBy(t, nodes[0], "bucket", "node-2")
		left := make(chan error)
		began := time.Now()
		go func() { left <- nodes[2].Leave(context.Background()) }()
		for done := false; !done; time.Sleep(time.Millisecond) {
			for _, n := range nodes[:2] {
				if v := check(t, n, limit.Request{Key: key, Tier: "bucket"}); v.Source == limit.SourceFallback {
					t.Errorf("%s, %v after Leave began: no verdict of an owner: %+v", n.Name(), time.Since(began), v)
				}
			}
			select {
			case err := <-left:
				done = true
				if err != nil || time.Since(began) > time.Second {
					t.Errorf("left after %v: %v", time.Since(began), err)
				}
			default:
			}
		}
		if !agree(nodes[:2]) {
			t.Errorf("Leave is over and unheard: %v", nodes[0].Members())
		}
		if _, err := nodes[2].Check(t.Context(), limit.Request{Key: key}); err != forward.ErrLeft || nodes[2].whyNotReady() == nil {
			t.Errorf("a check after Leave: %v", err)
		}
		stop(t, nodes[:2]...)
	})
}

// The secret and the cluster's name keep strangers out of the gossip, and the
// secret keeps them from the peer port and hides where keys fall.
func TestStrangersStayOut(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*Config){
		"another secret": func(c *Config) { c.Secrets = [][]byte{[]byte("the secret of another cluster")} },
		"another name":   func(c *Config) { c.Cluster = "another" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				ours := start(t, m.config(t, 0, parseRules(t, eachAlgorithm)))
				cfg := m.config(t, 1, parseRules(t, eachAlgorithm))
				spoil(&cfg)
				stranger := start(t, cfg)
				defer stop(t, ours, stranger)
				time.Sleep(time.Minute)
				if len(ours.Members()) != 1 || len(stranger.Members()) != 1 {
					t.Errorf("they mix: %v", ours.Members())
				}
				if name != "another secret" {
					return
				}
				calls, to := []owner.Call{{Charge: algorithm.Charge{Counter: []byte("c"), Rule: firstRule(ours), Cost: 1}}}, answers.NewInbox()
				stranger.pool.SetMembers([]membership.Member{ours.roster.Original()})
				stranger.pool.Peer(ours.roster.Original().ID).Ask(calls, true, stranger.clock.Now()+int64(time.Second), to, 0)
				if <-to.Rung(); to.Take(nil)[0].Err == nil {
					t.Error("a stranger's check was answered")
				}
				if samePlaces(t, ours, stranger) {
					t.Error("with two secrets all keys fall on the same partitions")
				}
			})
		})
	}
}

func samePlaces(t *testing.T, a, b *Node) bool {
	t.Helper()
	for i := range 50 {
		req := limit.Request{Key: fmt.Sprintf("key-%d", i)}
		la, _ := a.Locate(t.Context(), req)
		lb, _ := b.Locate(t.Context(), req)
		if la.Partition != lb.Partition {
			return false
		}
	}
	return true
}

// The metrics can be registered again by the next node of the process.
func TestMetricsComeAndGoWithTheNode(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		registry := meter.NewRegistry()
		for range 2 {
			cfg := newMemoryWithRing(ring.Defaults()).config(t, 0, parseRules(t, eachAlgorithm))
			cfg.Registry = registry
			n := start(t, cfg)
			for range 101 {
				check(t, n, limit.Request{Key: "k"})
			}
			want := `
# HELP ringlimit_members Cluster members that this node sees, including itself.
# TYPE ringlimit_members gauge
ringlimit_members 1
# HELP ringlimit_partitions_owned Ring partitions (groups of counters) that this node currently owns.
# TYPE ringlimit_partitions_owned gauge
ringlimit_partitions_owned 1024
# HELP ringlimit_counters Counters in memory.
# TYPE ringlimit_counters gauge
ringlimit_counters 1
`
			if err := testutil.GatherAndCompare(registry, strings.NewReader(want), "ringlimit_members", "ringlimit_partitions_owned", "ringlimit_counters"); err != nil {
				t.Error(err)
			}
			checks := checksTotal(t, registry)
			if a, d := checks["default/all allowed owner"], checks["default/all denied owner"]; a != 100 || d != 1 {
				t.Errorf("counted %v allowed and %v denied, want 100 and 1", a, d)
			}
			stop(t, n)
		}
	})
}
