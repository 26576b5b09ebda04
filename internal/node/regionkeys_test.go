package node

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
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
func (p *planet) startRegion(region int, dir string, announced uint8) *Node {
	cfg := p.config(2*region, globalKeyRules(p.t))
	cfg.DataDir = dir
	cfg.Level = announced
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
		a, b := p.startRegion(0, "", level.Current), p.startRegion(1, "", level.Current)
		defer stop(t, a, b)
		time.Sleep(2 * conversionDelay)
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

func TestRegionsConvertTogether(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		dirs := []string{t.TempDir(), t.TempDir()}
		a, b := p.startRegion(0, dirs[0], level.Minimum), p.startRegion(1, dirs[1], level.Minimum)
		defer func() { stop(t, a, b) }()
		if got := takeSlowly(t, a, "sk_live_used_up", 100); got != 40 {
			t.Fatalf("before the upgrade, %d requests are allowed", got)
		}

		stop(t, a)
		a = p.startRegion(0, dirs[0], level.Current)
		time.Sleep(4 * conversionDelay)
		namesRegion := func(warning string) bool { return strings.Contains(warning, "the region r1 is not upgraded") }
		if a.rules.HidesKeys() {
			t.Error("beside an older region, the rules are converted, so a rollback would lose their entries")
		}
		if a.counterPhase() != countername.LegacyOnly || !slices.ContainsFunc(a.Warnings(), namesRegion) {
			t.Fatalf("beside an older region, the phase is %d, and the warnings are %q", a.counterPhase(), a.Warnings())
		}
		if got := takeSlowly(t, a, "sk_live_between", 100); got != 40 {
			t.Errorf("beside an older region, a customer gets %d requests, want 40", got)
		}

		stop(t, b)
		b = p.startRegion(1, dirs[1], level.Current)
		takeSlowly(t, a, "sk_live_borrowing", 25)
		takeSlowly(t, a, "sk_live_own", 35)
		during := 0
		for range 60 {
			during += takeSlowly(t, b, "sk_live_during", 1)
			if a.counterPhase() != countername.Converted { // it is still borrowing when the conversion ends
				takeSlowly(t, a, "sk_live_busy", 1)
			}
			if atA, atB := takeSlowly(t, a, "sk_live_used_up", 5), takeSlowly(t, b, "sk_live_between", 5); atA+atB > 0 {
				t.Errorf("in the phases %d and %d, used-up customers get %d and %d requests", a.counterPhase(), b.counterPhase(), atA, atB)
			}
		}
		time.Sleep(conversionDelay)
		wantNoKeyInBackups(t, a, b)
		if a.table.HasOutdated() || b.table.HasOutdated() {
			t.Error("a region keeps a counter under its old name")
		}
		if a.counterPhase() != countername.Converted || b.counterPhase() != countername.Converted {
			t.Fatalf("the phases are %d and %d", a.counterPhase(), b.counterPhase())
		}
		if got := during + takeSlowly(t, a, "sk_live_during", 50); got != 40 {
			t.Errorf("a customer who is active during the conversion gets %d requests, want 40", got)
		}
		for key, left := range map[string]int{"sk_live_own": 60 - 35, "sk_live_borrowing": 40 - 25} {
			if got := takeSlowly(t, a, key, 100); got != left {
				t.Errorf("%s has %d requests left, and gets %d", key, left, got)
			}
		}
	})
}

// A new region has no counters under the old names, so it must not borrow from a region that has.
func TestNewRegionKeepsItsShareBesideAnOlderRegion(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlanet(t)
		older, newer := p.startRegion(0, "", level.Minimum), p.startRegion(1, "", level.Current)
		defer stop(t, older, newer)
		if got := takeSlowly(t, older, "sk_live_any", 60) + takeSlowly(t, newer, "sk_live_any", 60); got > 40 {
			t.Errorf("the regions allow %d requests of 40", got)
		}
		if link := newer.report().Health.Region.Links[0]; link.Up || !strings.Contains(link.Problem, "upgraded") {
			t.Errorf("the link is %+v", link)
		}
	})
}

func TestChangeOfScopeKeepsUsage(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const text = "tiers: {default: [{name: quota, algorithm: sliding_window_log, limit: 3, window: 24h, scope: %s}]}"
		n := start(t, newMemory().config(t, 0, parseRules(t, fmt.Sprintf(text, limit.ScopeRegion))))
		defer stop(t, n)
		takeSlowly(t, n, "sk_live_any", 2)
		if _, err := n.ApplyRules(parseRules(t, fmt.Sprintf(text, limit.ScopeGlobal))); err != nil {
			t.Fatal(err)
		}
		if got := takeSlowly(t, n, "sk_live_any", 3); got != 1 {
			t.Errorf("a customer with 1 request left gets %d", got)
		}
	})
}
