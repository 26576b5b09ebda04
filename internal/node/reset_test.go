package node

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const resetRules = `
tiers:
  default:
    - {name: daily, algorithm: fixed_window, limit: 3, window: 24h}
    - {name: exports, route_pattern: POST /exports, algorithm: sliding_window_log, limit: 1, window: 24h}
domains:
  edge:
    descriptors:
      - {key: user, rate_limit: {requests_per_unit: 2, unit: month}}
`

func mustReset(t *testing.T, r backend.Complete, req limit.Request, rule string) limit.ResetResult {
	t.Helper()
	result, err := r.Reset(t.Context(), req, rule)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// denyEverywhere uses up a limit, and has each node remember the denial.
func denyEverywhere(t *testing.T, nodes []*Node, req limit.Request) {
	t.Helper()
	for _, n := range nodes {
		for check(t, n, req).Allowed {
		}
	}
	time.Sleep(time.Millisecond)
}

func TestEveryNodeAllowsAClientAfterAReset(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, resetRules)
		nodes := cluster(t, m, 3, set)
		var log logged
		cfg := m.config(t, 3, set)
		cfg.Forwarder = true
		cfg.Logger = log.logger()
		cfg.LogClients = true
		nodes = append(nodes, start(t, cfg))
		defer stop(t, nodes...)
		time.Sleep(2 * time.Second)

		plain := limit.Request{Key: "sk-alice", Secret: true}
		export := limit.Request{Key: "sk-alice", Secret: true, Route: "POST /exports"}
		for _, asked := range []backend.Complete{nodes[0], through(t, nodes[3])} {
			for _, n := range nodes {
				denyEverywhere(t, nodes, plain)
				denyEverywhere(t, nodes, export)
				result := mustReset(t, asked, plain, "")
				if !slices.Equal(result.Rules, []string{"daily", "exports"}) || result.UnreachedNodes != nil {
					t.Fatalf("got %+v", result)
				}
				if v := check(t, n, plain); !v.Allowed || v.Remaining != 2 || !check(t, n, export).Allowed {
					t.Fatalf("%s after a reset: %+v", n.Name(), v)
				}
			}
		}
		if got := valuesOf(t, nodes[3].Registry())["ringlimit_resets_total done"]; got != 4 {
			t.Errorf("the metric counts %v resets, want 4", got)
		}
		if log.count("a client was reset") != 4 || log.count("sk-alice") > 0 {
			t.Errorf("the log has:\n%s", &log.text)
		}
		_, err := through(t, nodes[0]).Reset(t.Context(), limit.Request{Key: "bob", IP: netip.MustParseAddr("192.0.2.1")}, "dayly")
		if bad, ok := errors.AsType[*limit.InputError](err); !ok || bad.Field != "rule" || !strings.Contains(bad.Problem, "daily, exports") {
			t.Errorf("an unknown rule: %v", err)
		}
	})
}

// Without the owner, a reset fails. After one that succeeded, on_failure has forgotten the client.
func TestAResetReachesOnFailure(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, resetRules))
		defer stop(t, nodes...)
		req := limit.Request{Key: ownedBy(t, nodes[0], "default", "node-2")}
		m.isolate(2)
		denyEverywhere(t, nodes[:1], req) // the node's own share
		other := limit.Request{Key: ownedBy(t, nodes[0], "default", "node-1")}
		if result := mustReset(t, nodes[1], other, "daily"); !slices.Equal(result.UnreachedNodes, []string{"node-2"}) {
			t.Errorf("got %+v, want node-2 unreached", result)
		}
		m.heal(2)
		time.Sleep(10 * time.Second)
		settle(t, nodes...)
		denyEverywhere(t, nodes, req)
		mustReset(t, nodes[1], req, "daily")

		m.isolate(2)
		defer m.heal(2)
		if v := check(t, nodes[0], req); !v.Allowed || v.Source != limit.SourceFallback {
			t.Errorf("on_failure after a reset: %+v", v)
		}
		if _, err := nodes[0].Reset(t.Context(), req, "daily"); err == nil || respond.ProblemOf(err).Status != 503 {
			t.Errorf("a reset without the owner: %v", err)
		}
	})
}

func TestResetAndLocateDescriptors(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, parseRules(t, resetRules))
		defer stop(t, nodes...)
		c := through(t, nodes[0])
		for _, calendar := range []bool{false, true} {
			refused := func(n *Node, hits uint64) bool {
				d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: "user", Value: "a,b"}}, Hits: hits, OwnHits: true}
				resp, err := n.CheckDescriptors(t.Context(), &descriptor.Request{Domain: "edge", Descriptors: []descriptor.Descriptor{d}, CalendarMonth: calendar})
				if err != nil {
					t.Fatal(err)
				}
				return resp.Refused
			}
			if !refused(nodes[0], 50) || !refused(nodes[0], 1) || !refused(nodes[1], 1) {
				t.Fatal("an overdrawn limit allows")
			}
			if at, err := nodes[1].LocateDescriptor(t.Context(), "edge", `"user=a,b"`); err != nil || at.Verdict.Allowed || at.Owner == "" {
				t.Errorf("located %+v, %v", at, err)
			}
			time.Sleep(time.Millisecond)
			if result, err := c.ResetDescriptors(t.Context(), "edge", `"user=a,b"`, "plan=free"); err != nil || !slices.Equal(result.Rules, []string{"user"}) || len(result.Cleared) != 1 {
				t.Fatalf("got %+v, %v", result, err)
			}
			if refused(nodes[0], 1) || refused(nodes[1], 1) {
				t.Errorf("calendar %t: denied after a reset", calendar)
			}
			if _, err := c.ResetDescriptors(t.Context(), "edge", `"user=a,b"`); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.ResetDescriptors(t.Context(), "egde", "user=ann"); err == nil || !strings.Contains(err.Error(), `"edge"`) {
			t.Errorf("an unknown domain: %v", err)
		}
	})
}

func TestAResetCoversAllRegions(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.start(0, p.rules(2)), p.start(1, p.rules(2))
		defer stop(t, append(a, b...)...)
		req := limit.Request{Key: "alice"}
		for _, asked := range []*Node{a[0], b[1]} {
			wantAdmitted(t, a, req.Key, globalLimit)
			denyEverywhere(t, b, req)
			if result := mustReset(t, asked, req, ""); result.UnreachedRegions != nil {
				t.Fatalf("got %+v", result)
			}
			time.Sleep(2 * algorithm.LongestLease)
		}
		wantAdmitted(t, b, req.Key, globalLimit)

		for _, i := range []int{2, 3} {
			p.isolate(i)
			defer p.heal(i)
		}
		if result := mustReset(t, a[0], req, ""); !slices.Equal(result.UnreachedRegions, []string{"r1"}) {
			t.Errorf("got %+v, want r1 unreached", result)
		}
	})
}

// The rule gets its `counter` while it is in use, so the client has usage under two names.
func TestAResetEmptiesASharedCounter(t *testing.T) {
	const tier = `[{"name":"quota","counter":%q,"algorithm":"sliding_window_log","limit":%d,"window":"1h","block_for":"1h"}]`
	tiers := func(counter string) string {
		return fmt.Sprintf(`{"tiers":{"free":`+tier+`,"pro":`+tier+`}}`, counter, 3, counter, 5)
	}
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, tiers("")))
		defer stop(t, nodes...)
		free := limit.Request{Key: "alice", Tier: "free"}
		pro := limit.Request{Key: "alice", Tier: "pro"}
		denyEverywhere(t, nodes, free)
		if err := putRules(nodes[0], parseRules(t, tiers("plan"))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		for _, rule := range []string{"", "quota"} {
			if v := check(t, nodes[2], pro); v.Reason != limit.Blocked {
				t.Errorf("in another tier: %+v", v)
			}
			mustReset(t, nodes[1], pro, rule)
			if v := check(t, nodes[2], free); !v.Allowed || v.Remaining != 2 {
				t.Errorf("after a reset of %q: %+v", rule, v)
			}
			denyEverywhere(t, nodes, free)
		}
	})
}

func TestAResetOfACallerLimitLeavesOtherCounters(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, resetRules))
		defer stop(t, nodes...)
		named := func(name string) limit.Request {
			return limit.Request{Key: "alice", Limit: &limit.CallerLimit{Name: name, Algorithm: limit.SlidingWindowLog, Limit: 2, Window: time.Hour}}
		}
		others := []limit.Request{named("signup"), {Key: "alice"}}
		for _, req := range others {
			denyEverywhere(t, nodes, req)
		}
		for _, n := range nodes {
			denyEverywhere(t, nodes, named("login"))
			mustReset(t, through(t, nodes[0]), named("login"), "")
			if v := check(t, n, named("login")); !v.Allowed || v.Remaining != 1 {
				t.Errorf("%s after a reset: %+v", n.Name(), v)
			}
		}
		time.Sleep(6 * time.Second) // until the deny cache has forgotten
		for _, req := range others {
			if v := check(t, nodes[0], req); v.Allowed {
				t.Errorf("%+v was reset too: %+v", req, v)
			}
		}
	})
}

func TestResetWithoutATierOrAKey(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, `
tiers:
  default: [{name: daily, algorithm: sliding_window_log, limit: 1, window: 24h}]
  free:
    - {name: daily, algorithm: sliding_window_log, limit: 1, window: 24h}
    - {name: total, by: [everyone], algorithm: sliding_window_log, limit: 1, window: 24h}
`))
		defer stop(t, nodes...)
		c := through(t, nodes[0])
		visitor := limit.Request{Key: "ip:2001:db8::", Tier: "free"}
		check(t, nodes[0], visitor)
		for _, n := range nodes {
			denyEverywhere(t, nodes, visitor)
			mustReset(t, c, limit.Request{Key: "ip:2001:db8::5"}, "")
			mustReset(t, c, limit.Request{}, "total")
			if v := check(t, n, visitor); !v.Allowed {
				t.Errorf("at %s: %+v", n.Name(), v)
			}
		}
	})
}
