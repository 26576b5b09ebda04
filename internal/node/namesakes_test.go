package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// Two processes under one name are two members, whatever becomes of either: they
// count together, and no counter is lost when the later one comes and when it leaves.
func TestTwoProcessesUnderOneName(t *testing.T) {
	for _, others := range []int{0, 1} {
		t.Run(fmt.Sprintf("beside %d others", others), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				set := parseRules(t, eachAlgorithm)
				nodes := cluster(t, m, 1+others, set)
				earlier := nodes[0]
				admitted := map[string]int{}
				ask := func(times int, nodes ...*Node) {
					t.Helper()
					for i := range times {
						for k := range 20 {
							key := fmt.Sprintf("key-%d", k)
							v := check(t, nodes[i%len(nodes)], limit.Request{Key: key})
							if v.Allowed {
								admitted[key]++
							}
							if v.Source == limit.SourceFallback {
								t.Errorf("no owner's verdict: %+v", v)
							}
						}
					}
				}
				ask(40, nodes...)
				cfg := m.config(t, 5, set)
				cfg.Name, cfg.Boot = earlier.Name(), newBootID()+1
				cfg.Registry = meter.NewRegistry()
				began := time.Now()
				later := start(t, cfg)
				all := append(nodes, later)
				settle(t, all...)
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("the later one began after %v", took)
				}
				time.Sleep(time.Second)
				for _, n := range all {
					if err := n.whyNotReady(); err != nil {
						t.Errorf("%s at %s: %v", n.Name(), n.PeerAddr(), err)
					}
				}
				for n, other := range map[*Node]*Node{earlier: later, later: earlier} {
					if w := n.Warnings(); len(w) != 1 || !strings.Contains(w[0], other.PeerAddr()) || !strings.Contains(w[0], other.GossipAddr()) {
						t.Errorf("%s says %q; the other is at %s", n.Name(), w, other.PeerAddr())
					}
				}
				want := fmt.Sprintf(`
# HELP ringlimit_namesakes 1 for each other process that uses this node's name. Give each process its own name.
# TYPE ringlimit_namesakes gauge
ringlimit_namesakes{gossip=%q,http="",id=%q,peer=%q} 1
`, earlier.GossipAddr(), earlier.Name(), earlier.PeerAddr())
				if err := testutil.GatherAndCompare(cfg.Registry, strings.NewReader(want), "ringlimit_namesakes"); err != nil {
					t.Error(err)
				}
				ask(40, all...)
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				if err := later.Leave(ctx); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
				ask(40, nodes...)
				for key, n := range admitted {
					if n != 100 {
						t.Errorf("%s: admitted %d, want 100", key, n)
					}
				}
				if w := earlier.Warnings(); len(w) > 0 {
					t.Errorf("with the later one gone: %q", w)
				}
				stop(t, nodes...)
			})
		})
	}
}

// A node that changes its name keeps all members in its view: or it would go on alone, and
// decide beside the others.
func TestNobodyIsLostWithAName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, eachAlgorithm))
		watching, end := context.WithCancel(t.Context())
		var watch sync.WaitGroup
		watch.Go(func() {
			for ; watching.Err() == nil; time.Sleep(time.Millisecond) {
				for _, n := range nodes {
					if seen := n.Members(); len(seen) < 3 {
						t.Errorf("%s sees only %v", n.Name(), seen)
						return
					}
				}
			}
		})
		cfg := m.config(t, 5, nil)
		cfg.Name = "node-1"
		all := append(slices.Clone(nodes), start(t, cfg))
		settle(t, all...)
		time.Sleep(time.Second)
		end()
		watch.Wait()
		stop(t, all...)
	})
}

// Which of two processes has the later boot id is for clocks to say: the one that
// starts may be the earlier.
func TestStartUnderTheNameOfALaterProcess(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, eachAlgorithm)
		cfg := m.config(t, 0, set)
		cfg.Boot = newBootID() + 1<<40
		later := start(t, cfg)
		for range 60 {
			check(t, later, limit.Request{Key: "k"})
		}
		cfg = m.config(t, 1, set)
		cfg.Name = later.Name()
		earlier := start(t, cfg)
		defer stop(t, later, earlier)
		settle(t, later, earlier)
		admitted := 0
		for i := range 60 {
			if check(t, []*Node{earlier, later}[i%2], limit.Request{Key: "k"}).Allowed {
				admitted++
			}
		}
		if admitted != 40 {
			t.Errorf("the two admitted %d, want 40", admitted)
		}
	})
}

// While a node is cut off, a replacement starts under its name and leaves again. Gossip never shows the
// replacement to the node, but the other members remember it, and ignore earlier processes of that name.
func TestANodeReturnsAfterItsReplacementHasLeft(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, eachAlgorithm)
		nodes := cluster(t, m, 3, set)
		defer stop(t, nodes...)
		allowed := map[string]int{}
		ask := func() {
			for i := range 60 * 20 {
				key := fmt.Sprintf("key-%d", i%20)
				v := check(t, nodes[i%3], limit.Request{Key: key})
				if v.Source == limit.SourceFallback {
					t.Fatalf("no owner's verdict at %s: %+v", nodes[i%3].Name(), v)
				}
				if v.Allowed {
					allowed[key]++
				}
			}
		}
		ask()
		time.Sleep(time.Second)

		m.isolate(2)
		cfg := m.config(t, 5, set)
		cfg.Name = nodes[2].Name()
		if err := start(t, cfg).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		m.heal(2)
		time.Sleep(15 * time.Second)

		if err := nodes[2].whyNotReady(); err != nil {
			t.Fatalf("the node is not ready: %v", err)
		}
		settle(t, nodes...)
		ask()
		for key, n := range allowed {
			if n != 100 {
				t.Errorf("%s: allowed %d, want 100", key, n)
			}
		}
	})
}
