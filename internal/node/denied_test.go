package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const deniedRules = `
tiers:
  default: [{name: export, algorithm: sliding_window_log, limit: 1, window: 24h}]
  closed: [{name: export, algorithm: fixed_window, starts: first_request, limit: 1, window: 24h, on_failure: deny}]
  several:
    - {name: small, algorithm: sliding_window_log, limit: 1, window: 24h}
    - {name: open, algorithm: fixed_window, limit: 5, window: 2400h, on_failure: allow}
    - {name: large, algorithm: sliding_window_counter, limit: 1000, window: 2400h, on_failure: deny}
  daily: [{name: daily, algorithm: fixed_window, limit: 100000, window: 2400h}]
  burst: [{name: burst, algorithm: fixed_window, limit: 10, window: 2400h}]
`

// checkTogether makes one request for each of 30 keys at the same time.
func checkTogether(t *testing.T, n *Node, tier string) (requests []limit.Request, verdicts []limit.Verdict) {
	for i := range 30 {
		requests = append(requests, limit.Request{Key: fmt.Sprint("user", i), Tier: tier})
	}
	verdicts = make([]limit.Verdict, len(requests))
	n.CheckAll(t.Context(), requests, func(i int, v *limit.Verdict, err error) {
		if err != nil {
			t.Fatal(err)
		}
		verdicts[i] = *v
	})
	if !slices.ContainsFunc(verdicts, func(v limit.Verdict) bool { return v.Source == limit.SourceFallback }) {
		t.Fatal("no answer was late")
	}
	return requests, verdicts
}

// Either the checks or their answers are late, but the owner counts them all.
func TestADeniedRequestCostsNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, deniedRules))
		defer stop(t, nodes...)
		time.Sleep(2 * time.Second)
		for _, c := range []struct {
			tier     string
			from, to int
		}{{"default", 1, 0}, {"closed", 1, 0}, {"several", 0, 1}} {
			m.holdUp(c.from, c.to, 400*time.Millisecond)
			requests, verdicts := checkTogether(t, nodes[0], c.tier)
			time.Sleep(2 * time.Second)
			for i, req := range requests {
				var want int64
				if verdicts[i].Allowed {
					want = 1
				} else if c.tier == "default" {
					t.Errorf("the first request of %s was denied: %+v", req.Key, verdicts[i])
				}
				if used := usageOf(t, nodes[0], req); slices.Min(used) != want || slices.Max(used) != want {
					t.Errorf("tier %s: %s has used %v, want %d", c.tier, req.Key, used, want)
				}
			}
		}
	})
}

func TestALeavingNodeHandsOffItsRefunds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, deniedRules)
		owners := cluster(t, m, 2, set)
		defer stop(t, owners...)
		cfg := m.config(t, 2, set)
		cfg.Forwarder = true
		gateway := start(t, cfg)
		time.Sleep(2 * time.Second)

		key := ownedBy(t, gateway, "daily", owners[0].id())
		handler := nestedLimits(gateway, key, func() { m.cutLink(2, 0) })
		check(t, owners[0], limit.Request{Key: key, Tier: "burst", Cost: 10})
		check(t, owners[0], limit.Request{Key: key, Tier: "daily", Cost: 3})
		if status := serve(handler); status != http.StatusTooManyRequests {
			t.Fatalf("status %d", status)
		}
		stop(t, gateway)
		time.Sleep(2 * time.Second)
		if used := usageOf(t, owners[0], limit.Request{Key: key, Tier: "daily"}); used[0] != 3 {
			t.Errorf("%d are used, want 3", used[0])
		}
	})
}

// Only the node that sent a check can learn whether its owner has counted it.
func TestALeavingNodeWaitsForLateAnswers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, deniedRules)
		owners := cluster(t, m, 2, set)
		defer stop(t, owners...)
		cfg := m.config(t, 2, set)
		cfg.Forwarder = true
		gateway := start(t, cfg)
		time.Sleep(2 * time.Second)

		m.holdUp(0, 2, 900*time.Millisecond)
		requests, verdicts := checkTogether(t, gateway, "closed")
		stop(t, gateway)
		time.Sleep(2 * time.Second)
		for i, req := range requests {
			if used := usageOf(t, owners[0], req); !verdicts[i].Allowed && used[0] != 0 {
				t.Errorf("%s was denied, but has used %d", req.Key, used[0])
			}
		}
	})
}

// nestedLimits returns a handler behind the tiers daily and burst. It calls between when the outer limit has counted.
func nestedLimits(n *Node, key string, between func()) http.Handler {
	limitBy := func(tier string) func(http.Handler) http.Handler {
		return httpfront.Middleware(httpfront.Config{Checker: n, Request: func(_ *http.Request, req *limit.Request) error {
			req.Key, req.Tier = key, tier
			return nil
		}})
	}
	inner := limitBy("burst")(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return limitBy("daily")(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		between()
		inner.ServeHTTP(w, r)
	}))
}

func serve(h http.Handler) (status int) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	return w.Code
}

func TestAFloodCostsALeasedOuterLimitNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, deniedRules)
		owner := start(t, m.config(t, 0, set))
		cfg := m.config(t, 1, set)
		cfg.Leases = true
		borrower := start(t, cfg)
		defer stop(t, owner, borrower)
		settle(t, owner, borrower)

		key := ownedBy(t, borrower, "daily", owner.id())
		handler := nestedLimits(borrower, key, func() {})
		for range 1500 {
			serve(handler)
			time.Sleep(time.Millisecond)
		}
		if borrower.router.Leases() == 0 {
			t.Fatal("the node has no lease")
		}
		time.Sleep(10 * time.Second)
		if used := usageOf(t, owner, limit.Request{Key: key, Tier: "daily"}); used[0] != 10 {
			t.Errorf("%d are used after 10 allowed requests", used[0])
		}
	})
}

// Each request has two limits at one owner. The answer for the large limit comes at once, and the other answer waits
// for a replica that cannot be reached.
func TestAPartlyAnsweredRequestIsRefunded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, `
tiers:
  default:
    - {name: large, algorithm: fixed_window, limit: 1000, window: 2400h}
    - {name: small, algorithm: sliding_window_log, limit: 1, window: 24h, on_failure: deny}
`)
		owners := cluster(t, m, 2, set)
		cfg := m.config(t, 2, set)
		cfg.Forwarder = true
		gateway := start(t, cfg)
		defer stop(t, append(owners, gateway)...)
		time.Sleep(2 * time.Second)
		m.holdUp(0, 1, 400*time.Millisecond)
		var denied []limit.Request
		var mu sync.Mutex
		var clients sync.WaitGroup
		for i := range 30 {
			clients.Go(func() {
				req := limit.Request{Key: fmt.Sprint("user", i)}
				v, _ := gateway.Check(t.Context(), req)
				mu.Lock()
				defer mu.Unlock()
				if !v.Allowed {
					denied = append(denied, req)
				}
			})
		}
		clients.Wait()
		time.Sleep(2 * time.Second)
		if len(denied) == 0 {
			t.Fatal("no request was denied")
		}
		for _, req := range denied {
			if used := usageOf(t, gateway, req); slices.Max(used) != 0 {
				t.Errorf("%s has used %v", req.Key, used)
			}
		}
	})
}

// Envoy's overdraft counts denied hits on purpose, and once, although the owner has counted them late too.
func TestAnOverdraftCountsAfterALateAnswer(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"local", "deny"} {
		bubble.Test(t, func(t *testing.T) {
			m := newMemory()
			set := parseRules(t, strings.Replace(domainRules, "overdraft: always", "overdraft: always, on_failure: "+policy, 1))
			owner := start(t, m.config(t, 0, set))
			cfg := m.config(t, 1, set)
			cfg.Forwarder = true
			gateway := start(t, cfg)
			defer stop(t, gateway, owner)
			time.Sleep(2 * time.Second)
			hit := func(n *Node, hits uint64) descriptor.Status {
				req := &descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{{Pairs: []descriptor.Pair{{Key: "always"}}, Hits: hits}}}
				got, err := n.CheckDescriptors(t.Context(), req)
				if err != nil {
					t.Fatal(err)
				}
				return got.Statuses[0]
			}
			hit(gateway, 1)
			m.holdUp(1, 0, 400*time.Millisecond)
			if s := hit(gateway, 15); s.Allowed || s.Source != limit.SourceFallback { // the share is 10
				t.Fatalf("%+v", s)
			}
			time.Sleep(2 * time.Second)
			if s := hit(owner, 0); s.Remaining != 4 {
				t.Errorf("on_failure: %s: %d of 20 remain after 16 hits", policy, s.Remaining)
			}
		})
	}
}

func TestADenialByAShareDoesNotWaitForTheEndOfEnvoysWindow(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 2, parseRules(t, domainRules))
		cfg := m.config(t, 2, parseRules(t, domainRules))
		cfg.Forwarder = true
		gateway := start(t, cfg)
		defer stop(t, append(nodes, gateway)...)
		time.Sleep(time.Second)
		m.isolate(2)
		defer m.heal(2)
		for _, hits := range []uint64{6, 1, 7} { // the share is 6
			req := &descriptor.Request{Domain: "web", Descriptors: []descriptor.Descriptor{{Pairs: []descriptor.Pair{{Key: "plain", Value: "x"}}, Hits: hits}}}
			got, err := gateway.CheckDescriptors(t.Context(), req)
			if err != nil || got.Refused != (hits != 6) || got.Refused && got.Statuses[0].ResetAfter != time.Second {
				t.Errorf("%d hits: %+v, %v", hits, got, err)
			}
		}
	})
}
