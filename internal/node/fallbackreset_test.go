package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const rulesInAnotherTier = `
tiers:
  default: []
  pro:
    - {name: personal, algorithm: sliding_window_log, limit: 30, window: 1h}
  partner:
    - {name: shared, by: everyone, algorithm: sliding_window_log, limit: 30, window: 1h}
`

// The reset names no tier, and the owner has seen no usage because the fallback report has yet to arrive.
func TestAResetCoversUnreportedUsageInOtherTiers(t *testing.T) {
	for tier, reset := range map[string]struct{ key, rule string }{
		"pro":     {key: "alice"},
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
		counters, _, _ := n.fallback.Export(0, n.clock.Now(), 0, 1)
		takeShare("bob")

		n.forget([]owner.ID{newSeed.ID(counters[0].Name)})
		n.moveTo(newSeed)
		if !takeShare("alice") {
			t.Error("alice is denied after her reset")
		}
		if takeShare("bob") {
			t.Error("bob got a second share")
		}
	})
}
