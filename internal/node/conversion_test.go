package node

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

func withRuleFile(t *testing.T, file string) func(int, *Config) {
	return func(_ int, cfg *Config) { cfg.Rules = parseRules(t, file) }
}

func TestAHoldFromBeforeTheConversionIsCharged(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const file = "tiers: {default: [{name: tokens, algorithm: fixed_window, limit: 10000, window: month, estimate: 2000}]}"
		s := newKeySite(t, 2, level.Minimum, withRuleFile(t, file))
		defer s.stop()
		costing := func(cost int64) limit.Request {
			return limit.Request{Key: apiKeyPrefix + "0123456789", Secret: true, Cost: cost}
		}
		check(t, s.nodes[0], costing(1000))
		s.upgrade(0)
		s.upgrade(1)
		hold, _, err := s.nodes[1].Reserve(t.Context(), costing(1))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * conversionDelay)
		check(t, s.nodes[0], costing(3000))
		hold.Settle(2500)
		time.Sleep(2 * conversionDelay)

		s.wantNoKeyStored()
		if v := check(t, s.nodes[0], costing(1)); v.Remaining != 3499 {
			t.Errorf("%d units are left, want 3499", v.Remaining)
		}
	})
}

// If a denied request took a unit under the new name and gave it back, that could undo a part of the copy.
func TestUsedUpKeysStayDeniedUnderLoadDuringTheConversion(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Minimum, func(_ int, cfg *Config) { cfg.Deadline = time.Second })
		defer s.stop()
		var keys []limit.Request
		for i := range 6 {
			keys = append(keys, apiKeys(fmt.Sprint(i))...)
		}
		s.wantLeft(3, keys...)
		s.latency = 20 * time.Millisecond
		for i := range s.nodes {
			s.upgrade(i)
		}
		for s.nodes[0].counterPhase() == countername.LegacyOnly {
			time.Sleep(10 * time.Millisecond)
		}

		var clients sync.WaitGroup
		for i, req := range keys {
			clients.Go(func() {
				time.Sleep(time.Duration(i) * 13 * time.Millisecond)
				for k := 0; s.nodes[0].counterPhase() != countername.Converted; k++ {
					if v, _ := s.nodes[(i+k)%3].Check(t.Context(), req); v.Allowed {
						t.Errorf("%s is allowed during the conversion: %+v", req.Key, v)
					}
					time.Sleep(time.Duration(1+i%7) * 50 * time.Millisecond)
				}
			})
		}
		clients.Wait()
		for _, req := range keys {
			clients.Go(func() {
				if v, _ := s.nodes[0].Check(t.Context(), req); v.Allowed {
					t.Errorf("%s is allowed after the conversion", req.Key)
				}
			})
		}
		clients.Wait()
	})
}

func TestTheConversionWaitsForAMissingNode(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Minimum, func(_ int, cfg *Config) {
			cfg.Join = []string{host(0) + ":7703", host(1) + ":7703", host(2) + ":7703"}
			cfg.Expect = 0
		})
		defer s.stop()
		s.upgrade(0)
		s.upgrade(1)
		stop(t, s.nodes[2])
		s.nodes = s.nodes[:2]
		time.Sleep(3 * conversionDelay)
		if n := s.nodes[0]; n.counterPhase() != countername.LegacyOnly || n.hiding.IsConverted() {
			t.Fatalf("the cluster has begun to convert:\n%s", &s.log.text)
		}

		s.nodes = append(s.nodes, start(t, s.config(2)))
		time.Sleep(2 * conversionDelay)
		if n := s.nodes[0]; n.counterPhase() != countername.Converted || !n.hiding.IsConverted() {
			t.Errorf("the cluster has not been converted:\n%s", &s.log.text)
		}
	})
}

// The others join node 0, which has no data directory, and so begins a cluster of its own when it restarts.
func TestAnUpgradedSeedLeavesTheRulesToTheOlderNodes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 3, level.Minimum, func(i int, cfg *Config) {
			cfg.DataDir, cfg.Expect = "", 0
			cfg.Join = []string{host(0) + ":7703"}[:min(i, 1)]
		})
		defer s.stop()
		s.upgrade(0)
		time.Sleep(2 * conversionDelay)
		if s.nodes[0].hiding.IsConverted() {
			t.Error("the rules have hidden names, which the older nodes ignore")
		}
	})
}

func TestCountersHideTheKeysThatTheRulesHide(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const key = apiKeyPrefix + "0123456789"
		file := backupRules + "clients: {" + key + ": {tier: bucket}, ann: {tier: bucket, secret: false}}"
		s := newKeySite(t, 1, level.Minimum, withRuleFile(t, file))
		defer s.stop()
		s.wantLeft(3, limit.Request{Key: "ann"})
		s.upgrade(0)
		time.Sleep(2 * conversionDelay)
		check(t, s.nodes[0], limit.Request{Key: key})
		time.Sleep(2 * status.Step)

		s.wantNoKeyShown()
		s.wantNoKeyStored()
		if exported := s.exportedClients(); !slices.Contains(exported, "ann") {
			t.Errorf("the export %q lacks the public name", exported)
		}
	})
}
