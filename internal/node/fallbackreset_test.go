package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const rulesInAnotherTier = `
tiers:
  default:
    - {name: basic, route_pattern: GET /basic, counter: c, algorithm: sliding_window_log, limit: 30, window: 1h}
  plus:
    - {name: joint, counter: c, algorithm: sliding_window_log, limit: 30, window: 1h}
  pro:
    - {name: personal, algorithm: sliding_window_log, limit: 30, window: 1h}
  partner:
    - {name: shared, by: everyone, algorithm: sliding_window_log, limit: 30, window: 1h}
`

// The reset names no tier, and the owner has seen no usage because the fallback report has yet to arrive.
func TestAResetCoversUnreportedUsageInOtherTiers(t *testing.T) {
	longtest.Skip(t)
	for tier, reset := range map[string]struct{ key, rule string }{
		"pro":     {key: "alice"},
		"plus":    {key: "alice", rule: "joint"},
		"partner": {rule: "shared"},
	} {
		t.Run(tier, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				set := parseRules(t, rulesInAnotherTier)
				nodes := cluster(t, m, 2, set)
				cfg := m.config(t, 2, set)
				cfg.Forwarder = true
				reporter := start(t, cfg)
				defer stop(t, append(nodes, reporter)...)
				time.Sleep(2 * time.Second)

				m.isolate(2)
				time.Sleep(time.Minute) // until the connections are closed, so that the check itself never arrives
				req := limit.Request{Key: "alice", Tier: tier, Cost: 5}
				if v := check(t, reporter, req); !v.Allowed || v.Source != limit.SourceFallback {
					t.Errorf("got %+v, want on_failure to allow the request", v)
				}
				time.Sleep(time.Second)
				mustReset(t, nodes[0], limit.Request{Key: reset.key}, reset.rule)
				m.heal(2)
				time.Sleep(2 * time.Minute)
				if v := check(t, reporter, req); v.Remaining != 25 || v.Source == limit.SourceFallback {
					t.Errorf("got %+v, want the owner to have 25 left", v)
				}
			})
		})
	}
}

func TestAResetKeepsACounterThatOnlyLooksIdle(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 1, parseRules(t, `
tiers:
  default: []
  free:
    - {name: short, counter: c, by: everyone, algorithm: sliding_window_log, limit: 30, window: 1s}
  pro:
    - {name: long, counter: c, by: everyone, algorithm: sliding_window_log, limit: 30, window: 1h}
`))
		defer stop(t, nodes...)
		req := limit.Request{Key: "bob", Tier: "pro", Cost: 10}
		check(t, nodes[0], req)
		time.Sleep(2 * time.Second)
		mustReset(t, nodes[0], limit.Request{}, "short")
		if v := check(t, nodes[0], req); v.Remaining != 10 {
			t.Errorf("the rule that was not reset has %d left, want 10", v.Remaining)
		}
	})
}

func TestResetsWithManyTiersLeaveOtherClientsAlone(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		var text strings.Builder
		text.WriteString("tiers:\n  default: []\n")
		for i := range 900 {
			fmt.Fprintf(&text, "  t%d: [{name: hourly, algorithm: fixed_window, limit: 30, window: 1h}]\n", i)
		}
		var log logged
		cfg := newMemory().config(t, 0, parseRules(t, text.String()))
		cfg.Logger = log.logger()
		n := start(t, cfg)
		defer stop(t, n)
		began := n.clock.Now()
		for i := range 80 {
			mustReset(t, n, limit.Request{Key: fmt.Sprint("key-", i)}, "")
		}
		if n.table.ResetSince(n.seed.ID([]byte("another counter")), began) {
			t.Error("the node would drop the fallback usage of a counter that was never reset")
		}
		if log.count("/hourly") > 0 {
			t.Error("the log names rules that had no usage")
		}
	})
}

// No virtual time passes between the reset and the move, so the reset counts as part of the move.
func TestAChangeOfSeedDoesNotUndoAReset(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const newSeed owner.Seed = 11
		cfg := newMemory().config(t, 1, parseRules(t, eachAlgorithm))
		cfg.Expect = 3
		n := start(t, cfg)
		defer stop(t, n)
		takeShare := func(key string) bool { return check(t, n, limit.Request{Key: key, Cost: 33}).Allowed }
		takeShare("alice")
		counters, _, _ := n.fallback.Kept().Export(0, n.clock.Now(), 0, 1)
		takeShare("bob")

		n.joiner.Stop() // so that it does not move by itself
		showSeed(t, n, uint64(newSeed))
		n.forget([]owner.ID{newSeed.ID(counters[0].Name)})
		n.cluster.AdoptSeed(t.Context())
		if !takeShare("alice") {
			t.Error("alice is denied after her reset")
		}
		if takeShare("bob") {
			t.Error("bob got a second share")
		}
	})
}

// The reporter is cut off during the resets, and the nodes that own the counters in the end have missed them too.
func TestANewOwnerLearnsOfTheResetsThatItHasMissed(t *testing.T) {
	longtest.Skip(t)
	for name, resetAndMove := range map[string]func(t *testing.T, m *memory, owners []*Node, reset func()) []*Node{
		"a rolling restart": func(t *testing.T, m *memory, owners []*Node, reset func()) (successors []*Node) {
			// The member that has run the longest after the restarts has missed the resets.
			cfg := m.config(t, 3, parseRules(t, reportRules))
			cfg.Forwarder = true
			defer stop(t, start(t, cfg))
			time.Sleep(2 * time.Second)
			m.isolate(3)
			time.Sleep(time.Minute)
			reset()
			m.heal(3)
			time.Sleep(time.Minute)
			for i, old := range owners {
				stop(t, old)
				cfg := m.config(t, i, parseRules(t, reportRules))
				cfg.Join = []string{host(1-i) + ":7703"}
				successors = append(successors, start(t, cfg))
				time.Sleep(2 * time.Second)
			}
			return successors
		},
		"an owner is cut off": func(t *testing.T, m *memory, owners []*Node, reset func()) []*Node {
			absent := start(t, m.config(t, 3, parseRules(t, reportRules)))
			time.Sleep(2 * time.Second)
			m.isolate(3)
			time.Sleep(10 * time.Second)
			reset()
			m.heal(3)
			time.Sleep(time.Minute)
			return append(owners, absent)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				owners, gateway := startCutOffGateway(t, m)
				defer stop(t, gateway)
				time.Sleep(time.Minute) // until the connections are closed, so that the checks themselves never arrive
				var requests []limit.Request
				for i := range 24 {
					req := limit.Request{Key: fmt.Sprint("k", i), Cost: 5}
					requests = append(requests, req)
					check(t, gateway, req)
				}
				time.Sleep(time.Second)
				wasReset, others := requests[:12], requests[12:]
				owners = resetAndMove(t, m, owners, func() {
					for _, req := range wasReset {
						mustReset(t, owners[0], req, "")
					}
				})
				defer stop(t, owners...)
				m.heal(2)
				time.Sleep(time.Minute)

				for _, req := range wasReset {
					if used := usageOf(t, owners[0], req)[0]; used != 0 {
						t.Errorf("%s has used %d after its reset", req.Key, used)
					}
				}
				for _, req := range others {
					if used := usageOf(t, owners[0], req)[0]; used != 5 {
						t.Errorf("%s has used %d, want 5", req.Key, used)
					}
				}
			})
		})
	}
}
