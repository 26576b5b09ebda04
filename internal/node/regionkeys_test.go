package node

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// globalKeyRules has a tier's global quota of 40, and two customers with 60: one has a hidden entry, and one a readable one.
func globalKeyRules(t *testing.T) *rules.Set {
	return parseRules(t, fmt.Sprintf(`
regions:
  r0: {connect: "%s:7705"}
  r1: {connect: "%s:7705"}
tiers:
  default: [{name: quota, algorithm: sliding_window_log, limit: 40, window: 1h, scope: global}]
clients:
  sk_live_override: {overrides: {quota: {limit: 60}}}
  sk_live_own: {rules: [{name: quota, algorithm: sliding_window_log, limit: 60, window: 1h, scope: global}]}
  alice: {secret: false, overrides: {quota: {limit: 60}}}
`, host(0), host(2)))
}

// startRegion starts a region of one node.
func (p *planet) startRegion(region int) *Node {
	cfg := p.config(2*region, globalKeyRules(p.t))
	n := start(p.t, cfg)
	time.Sleep(3 * time.Second)
	return n
}

// takeSlowly sends so many requests with a credential, slowly enough for loans, and returns how many were allowed.
func takeSlowly(t *testing.T, n *Node, key string, requests int) (allowed int) {
	t.Helper()
	for range requests {
		if check(t, n, secretKey(key)).Allowed {
			allowed++
		}
		time.Sleep(100 * time.Millisecond)
	}
	return allowed
}

func wantNoKeyInBackups(t *testing.T, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if bytes.Contains((&site{t: t, nodes: []*Node{n}}).backup(), []byte(apiKeyPrefix)) {
			t.Errorf("the backup of %s has a key", n.Name())
		}
	}
}

func TestRegionsLendAndResetUnderHiddenNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		a, b := p.startRegion(0), p.startRegion(1)
		defer stop(t, a, b)
		time.Sleep(time.Minute)
		for key, quota := range map[string]int{"sk_live_any": 40, "sk_live_override": 60, "sk_live_own": 60, "alice": 60} {
			if got := takeSlowly(t, a, key, 100) + takeSlowly(t, b, key, 10); got != quota {
				t.Errorf("%s gets %d requests, want %d", key, got, quota)
			}
			if result, err := b.Reset(t.Context(), secretKey(key), ""); err != nil || len(result.UnreachedRegions) > 0 {
				t.Fatalf("the reset of %s: %+v, %v", key, result, err)
			}
			if got := takeSlowly(t, a, key, 100); got != quota {
				t.Errorf("after a reset, %s gets %d requests, want %d", key, got, quota)
			}
		}
		wantNoKeyInBackups(t, a, b)
	})
}

func TestChangeOfScopeKeepsUsage(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const text = "tiers: {default: [{name: quota, algorithm: sliding_window_log, limit: 3, window: 24h, scope: %s}]}"
		n := start(t, newMemory().config(t, 0, parseRules(t, fmt.Sprintf(text, limit.ScopeRegion))))
		defer stop(t, n)
		takeSlowly(t, n, "sk_live_any", 2)
		if err := putRules(n, parseRules(t, fmt.Sprintf(text, limit.ScopeGlobal))); err != nil {
			t.Fatal(err)
		}
		if got := takeSlowly(t, n, "sk_live_any", 3); got != 1 {
			t.Errorf("a customer with 1 request left gets %d", got)
		}
	})
}
