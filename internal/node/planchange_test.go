package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

const planRules = `tiers:
  default: []
  free:
    - {name: monthly, algorithm: fixed_window, limit: 3, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 3, window: month}
  pro:
    - {name: monthly, algorithm: fixed_window, limit: 10, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 10, window: month}
`

// Version 0.8.0 has a counter for each tier. The conversion gives the customer the usage, whether or not it has a key.
func TestUpgradeGivesQuotasToTheirCustomers(t *testing.T) {
	t.Parallel()
	onPlan := func(tier string) []limit.Request {
		return []limit.Request{
			{Key: "ann", Tier: tier},
			{Key: "ip:192.0.2.1", Tier: tier},
			{Key: "of acme " + tier, Tier: tier, Attributes: map[string]string{limit.AccountAttribute: "acme"}},
		}
	}
	withPlans := func(_ int, cfg *Config) { cfg.Rules = parseRules(t, planRules) }
	bubble.Test(t, func(t *testing.T) {
		s := newKeySite(t, 1, level.Minimum, withPlans)
		defer s.stop()
		s.wantLeft(3, onPlan("free")...)
		oldBackup := s.backup()
		s.upgrade(0)
		for end := time.Now().Add(2 * conversionDelay); time.Now().Before(end); time.Sleep(700 * time.Millisecond) {
			s.wantLeft(0, onPlan("free")...)
		}
		const counters = 4 // including that of the account's key
		if rows := allUsage(t, s.nodes[0], status.CounterFilter{}); len(rows) != counters || s.nodes[0].table.Stats().Counters != counters {
			t.Errorf("the node has %d counters, and lists %+v", s.nodes[0].table.Stats().Counters, rows)
		}
		s.wantLeft(7, onPlan("pro")...)

		fresh := newKeySite(t, 1, level.Current, withPlans)
		defer fresh.stop()
		fresh.restore(oldBackup)
		fresh.wantLeft(7, onPlan("pro")...)
		fresh.wantLeft(0, onPlan("free")...)
	})
}

// The old process of an overlapping restart goes on counting under the tier's name.
func TestAnOverlappingUpgradeKeepsAnAccountsQuota(t *testing.T) {
	t.Parallel()
	const file = "tiers: {default: [{name: team, by: [account], algorithm: fixed_window, limit: 10, window: month}]}"
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		process := func(number int, announced uint8) *Node {
			cfg := loneConfig(t, number, "", file)
			cfg.DataDir = dir
			cfg.Level = announced
			return start(t, cfg)
		}
		req := limit.Request{Key: "ann", Cost: 3, Attributes: map[string]string{limit.AccountAttribute: "acme"}}
		old := process(0, level.Minimum)
		check(t, old, req)
		next := process(1, level.Current)
		defer stop(t, next)
		time.Sleep(conversionDelay)
		check(t, old, req)
		leaveAll(t, old)
		time.Sleep(conversionDelay)
		if v := check(t, next, req); v.Remaining != 1 || next.table.Stats().Counters != 1 {
			t.Errorf("%d units remain, and the node has %d counters", v.Remaining, next.table.Stats().Counters)
		}
	})
}
