package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

const quotaRules = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 990, window: month, block_for: 2h}
    - {name: burst, algorithm: fixed_window, limit: 70, window: 1s}
  leased:
    - {name: monthly, algorithm: fixed_window, limit: 5000, window: month}
`

func TestClusterLogsEachQuotaEventOnce(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		var log logged
		m, set := newMemory(), parseRules(t, quotaRules)
		var nodes []*Node
		for i := range 3 {
			cfg := m.config(t, i, set)
			cfg.Logger = log.logger()
			cfg.LogQuotas = 80
			cfg.Leases = true
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)

		// The burst limit denies many of the requests with a cost, after other owners may have charged them.
		clients := []string{"alice", "bob", "carol"}
		for i := range 200 {
			var batch []limit.Request
			for _, key := range clients {
				batch = append(batch, limit.Request{Key: key, Cost: 30})
			}
			nodes[i%3].CheckAll(t.Context(), batch, func(int, *limit.Verdict, error) {})
			time.Sleep(100 * time.Millisecond)
		}
		leased := 0
		for i := range 6000 {
			if check(t, nodes[i%3], limit.Request{Key: "dave", Tier: "leased"}).Source == limit.SourceLease {
				leased++
			}
			time.Sleep(100 * time.Microsecond)
		}
		time.Sleep(3 * time.Second)

		want := []string{
			`nearly used up" tier=leased rule=monthly client=dave `,
			`is used up" tier=leased rule=monthly client=dave used=5000 limit=5000`,
		}
		for _, key := range clients {
			want = append(want,
				`nearly used up" tier=default rule=monthly client=`+key+" used=810 limit=990",
				`is used up" tier=default rule=monthly client=`+key+" used=990 limit=990")
		}
		for _, line := range want {
			if n := log.count(line); n != 1 {
				t.Errorf("%d lines have %s", n, line)
			}
		}
		if n := log.count("a quota is"); n != len(want) || leased == 0 {
			t.Errorf("%d events and %d leased checks; want %d events and some leased checks:\n%s", n, leased, len(want), &log.text)
		}
	})
}

func TestQuotaEventsKeepSecrets(t *testing.T) {
	for _, c := range []struct {
		names        rules.Names
		logClients   bool
		keys, hashes int
	}{
		{rules.PlainNames, false, 0, 1},
		{rules.PlainNames, true, 0, 1},
		{rules.BothNames, true, 0, 1},
		{rules.HashedNames, false, 0, 1},
	} {
		bubble.Test(t, func(t *testing.T) {
			var log logged
			cfg := newMemory().config(t, 0, parseRules(t, quotaRules))
			cfg.Logger = log.logger()
			cfg.LogQuotas = 80
			cfg.LogClients = c.logClients
			cfg.Names = c.names
			n := start(t, cfg)
			check(t, n, limit.Request{Key: "sk_key", Secret: true, Tier: "leased", Cost: 4000})
			stop(t, n) // it logs the event that is still waiting
			if log.count("a quota is") != 1 || log.count("sk_key") != c.keys || log.count("client="+rules.HashedPrefix) != c.hashes {
				t.Errorf("%+v:\n%s", c, &log.text)
			}
		})
	}
}
