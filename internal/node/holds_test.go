package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

func holdRules() *rulestest.Set {
	tokens := rules.Rule{Name: "tokens", Algorithm: limit.FixedWindow, Limit: 10_000, Window: 100_000 * time.Hour, Estimate: 2000, Durability: limit.DurabilitySync}
	calls := rules.Rule{Name: "calls", Algorithm: limit.FixedWindow, Limit: 100, Window: 100_000 * time.Hour, PerRequest: true}
	return rulestest.MustNew(rules.Tier("default", rules.AtOnce("parallel", 3)), rules.Tier("llm", rules.AtOnce("parallel", 4), tokens, calls))
}

func holding(t *testing.T, m *memory, n int) (nodes []*Node) {
	for i := range n {
		nodes = append(nodes, start(t, m.config(t, i, holdRules())))
	}
	settle(t, nodes...)
	time.Sleep(2 * time.Second) // until there are replicas
	return nodes
}

func reserve(t *testing.T, n *Node, req limit.Request) (*limit.Hold, limit.Verdict) {
	t.Helper()
	h, v, err := n.Reserve(t.Context(), req)
	if err != nil || (h != nil) != v.Allowed || v.Source == limit.SourceFallback {
		t.Fatalf("%v, %+v, %v", h, v, err)
	}
	return h, v
}

// standing says what each limit of a request has left and in use.
func standing(t *testing.T, n *Node, req limit.Request) (all string) {
	t.Helper()
	req.Peek = true
	v := check(t, n, req)
	limits := v.Limits()
	if limits == nil {
		limits = []limit.Verdict{v}
	}
	for _, l := range limits {
		all += fmt.Sprintf("%s %d+%d; ", l.Rule.Name, l.Remaining, l.InUse)
	}
	return all
}

func wantLeft(t *testing.T, n *Node, req limit.Request, want string) {
	t.Helper()
	if got := standing(t, n, req); got != want {
		t.Errorf("%s: %s; want %s", req.Key, got, want)
	}
}

func TestReserveAndSettle(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 3)
		defer stop(t, nodes...)
		for key := range 12 { // so that the counters lie in all ways
			n, req := nodes[key%3], limit.Request{Key: fmt.Sprint(key), Tier: "llm"}
			exact := req
			exact.Cost = 7000
			first, _ := reserve(t, n, exact)
			second, _ := reserve(t, n, req)
			if _, v := reserve(t, n, exact); v.Reason != limit.InUse || v.Rule.Name != "tokens" {
				t.Errorf("%+v", v)
			}
			peek := req
			peek.Peek = true
			for _, again := range []limit.Request{peek, req, req} {
				if _, v, _ := n.Reserve(t.Context(), again); v.Reason != limit.InUse || v.Remaining != 1000 || v.RetryAfter != 0 {
					t.Errorf("an estimate of 2000 does not wait for the running requests: %+v", v)
				}
			}
			small := req
			small.Estimate = 1000
			third, v := reserve(t, n, small)
			if v.Held != 1000 {
				t.Errorf("the denial of a larger estimate keeps out one that fits: %+v", v)
			}
			time.Sleep(time.Millisecond)
			wantLeft(t, n, req, "parallel 1+3; tokens 0+10000; calls 97+0; ")
			first.Settle(812)
			first.Settle(5)
			second.Settle(limit.AsHeld)
			third.Settle(3000)
			wantLeft(t, n, req, "parallel 4+0; tokens 4188+0; calls 97+0; ")
		}
		for range 100 { // each request follows the end of the one before at once
			for _, n := range nodes {
				a, _ := reserve(t, n, limit.Request{Key: n.Name()})
				b, _ := reserve(t, n, limit.Request{Key: n.Name()})
				c, v := reserve(t, n, limit.Request{Key: n.Name()})
				if _, full := reserve(t, n, limit.Request{Key: n.Name()}); !v.Allowed || full.Allowed {
					t.Fatalf("%+v, %+v", v, full)
				}
				a.Settle(0)
				b.Settle(0)
				c.Settle(0)
			}
		}
		if time.Sleep(time.Second); nodes[0].holds.Len() > 0 {
			t.Errorf("%d holds are left", nodes[0].holds.Len())
		}
	})
}

func TestHoldsOutliveTheirOwners(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*testing.T, *memory, []*Node) []*Node{
		"a node joins": func(t *testing.T, m *memory, n []*Node) []*Node {
			return append(n, start(t, m.config(t, 3, holdRules())))
		},
		"a node leaves": func(t *testing.T, m *memory, n []*Node) []*Node { leaves(t, m, n[2]); return n[:2] },
		"two crash": func(t *testing.T, m *memory, n []*Node) []*Node {
			m.kill(1)
			m.kill(2)
			time.Sleep(50 * time.Millisecond) // before any report
			t.Cleanup(func() { n[1].close(t.Context()); n[2].close(t.Context()) })
			return n[:1]
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "a node leaves" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				nodes := holding(t, m, 3)
				var holds []*limit.Hold
				for key := range 30 {
					h, _ := reserve(t, nodes[0], limit.Request{Key: fmt.Sprint(key), Tier: "llm"})
					holds = append(holds, h)
				}
				time.Sleep(time.Minute + 200*time.Millisecond)
				nodes = change(t, m, nodes)
				defer stop(t, nodes...)
				for key, h := range holds {
					req := limit.Request{Key: fmt.Sprint(key), Tier: "llm"}
					if got := standing(t, nodes[len(nodes)-1], req); got[:32] != "parallel 3+1; tokens 8000+2000; " {
						t.Errorf("%d: %s", key, got)
					}
					h.Settle(500)
				}
				time.Sleep(time.Second)
				for key := range holds {
					if got := standing(t, nodes[0], limit.Request{Key: fmt.Sprint(key), Tier: "llm"}); got[:29] != "parallel 4+0; tokens 9500+0; " {
						t.Errorf("%d: %s", key, got)
					}
				}
			})
		})
	}
}

func TestHoldsEndWithTheirRequester(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		end    func(*testing.T, *memory, *Node)
		within time.Duration
		tokens string
	}{
		"it dies":       {func(_ *testing.T, m *memory, _ *Node) { m.kill(2) }, 500 * time.Millisecond, "10000"},
		"it is cut off": {func(_ *testing.T, m *memory, _ *Node) { m.isolate(2) }, 5 * time.Second, "10000"},
		"it leaves":     {leaves, 0, "8000"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "it dies" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				nodes := holding(t, m, 3)
				defer nodes[2].close(t.Context())
				defer stop(t, nodes[:2]...)
				for key := range 20 {
					reserve(t, nodes[2], limit.Request{Key: fmt.Sprint(key), Tier: "llm"})
				}
				time.Sleep(time.Second)
				test.end(t, m, nodes[2])
				time.Sleep(test.within)
				for key := range 20 {
					wantLeft(t, nodes[0], limit.Request{Key: fmt.Sprint(key), Tier: "llm"}, "parallel 4+0; tokens "+test.tokens+"+0; calls 99+0; ")
				}
			})
		})
	}
}

func TestAHolderThatWasTakenForDeadIsBelievedAgain(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer stop(t, nodes...)
		var req limit.Request
		for key := 0; ; key++ {
			req.Key = fmt.Sprint(key)
			if at, _ := nodes[0].Locate(t.Context(), req); at.Owner == nodes[0].id() {
				break
			}
		}
		reserve(t, nodes[2], req)
		reserve(t, nodes[2], req)
		m.isolate(2)
		time.Sleep(8 * time.Second)
		for range 3 {
			reserve(t, nodes[1], req)
		}
		m.heal(2)
		settle(t, nodes...)
		time.Sleep(3 * time.Second)
		wantLeft(t, nodes[0], req, "parallel 0+5; ")
		if at, _ := nodes[1].Locate(t.Context(), req); len(at.Holding.Shares) != 2 || at.Holding.Shares[1].Node != nodes[2].id() || at.Holding.Shares[1].Holds != 2 || at.Holding.Shares[1].Oldest < 11*time.Second {
			t.Errorf("%+v", at.Holding.Shares)
		}
	})
}

func TestKeptHolds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 2)
		defer stop(t, nodes...)
		ctx, req := t.Context(), limit.Request{Key: "k", Tier: "llm"}
		var ids []string
		for range 3 {
			h, _ := reserve(t, nodes[0], req)
			ids = append(ids, nodes[0].Keep(h, time.Minute))
		}
		for _, n := range nodes {
			if err := n.Settle(ctx, ids[0], 100); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(50 * time.Second)
		unknown, err := nodes[1].Renew(ctx, []string{ids[0], ids[1], "none", "nobody.x", nodes[0].Name() + ".\xff"}, time.Minute)
		if err != nil || len(unknown) != 4 || slices.Contains(unknown, ids[1]) {
			t.Errorf("%q, %v", unknown, err)
		}
		time.Sleep(20 * time.Second)
		wantLeft(t, nodes[1], req, "parallel 3+1; tokens 5900+2000; calls 97+0; ")
		if err := nodes[1].Settle(ctx, ids[2], 1); !errors.Is(err, requests.ErrNoHold) {
			t.Errorf("after its time: %v", err)
		}
	})
}

func TestReserveAsRuledAndResumed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		set := rulestest.MustNew(rules.Tier("default", rules.AtOnce("parallel", 1), rules.PerHour("plain", 10)), rules.Tier("plain", rules.PerHour("plain", 10)))
		n := start(t, newMemory().config(t, 0, set))
		defer stop(t, n)
		req := limit.Request{Key: "k", AsRuled: true}
		h, _ := reserve(t, n, req)
		req.Resume = true
		resumed, _ := reserve(t, n, req)
		wantLeft(t, n, req, "parallel 0+2; plain 9+0; ")
		h.Settle(5)
		resumed.Settle(5)
		wantLeft(t, n, req, "parallel 1+0; plain 9+0; ")
		if h, v, _ := n.Reserve(t.Context(), limit.Request{Key: "k", Tier: "plain", AsRuled: true}); h != nil || !v.Allowed {
			t.Errorf("%v, %+v", h, v)
		}
	})
}

func TestWithoutAnOwnerEachNodeHasItsShareOfSlots(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		cfg := m.config(t, 1, holdRules())
		cfg.Expect, cfg.JoinTimeout = 3, time.Second
		n := start(t, cfg)
		defer stop(t, n)
		for range 3 {
			h, v, _ := n.Reserve(t.Context(), limit.Request{Key: "k"})
			if _, second, _ := n.Reserve(t.Context(), limit.Request{Key: "k"}); !v.Allowed || v.Source != limit.SourceFallback || second.Reason != limit.InUse {
				t.Errorf("%+v, %+v", v, second)
			}
			h.Settle(0)
		}
	})
}

func TestALoneNodeChargesWhatItHoldsWhenItLeaves(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg, req := newMemory().config(t, 0, holdRules()), limit.Request{Key: "k", Tier: "llm"}
		cfg.DataDir = t.TempDir()
		n := start(t, cfg)
		reserve(t, n, req)
		stop(t, n)
		time.Sleep(time.Second)
		n = start(t, cfg)
		defer stop(t, n)
		wantLeft(t, n, req, "parallel 4+0; tokens 8000+0; calls 99+0; ")
	})
}
