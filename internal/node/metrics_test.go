package node

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// A scrape while the node starts gets figures, and a node that has stopped leaves no metrics behind.
func TestScrapeDuringStart(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, registry := newMemory(), meter.NewRegistry()
		cfg := m.config(t, 0, parseRules(t, eachAlgorithm))
		cfg.Registry = registry
		tune, scraped := cfg.TuneGossip, false
		cfg.TuneGossip = func(g *gossip.Config) { // the first step after the metrics are registered
			_, scraped = valuesOf(t, registry)["ringlimit_members"]
			tune(g)
		}
		stop(t, start(t, cfg))
		if !scraped {
			t.Error("there were no metrics during the start")
		}
		if left := valuesOf(t, registry); len(left) > 0 {
			t.Errorf("after the stop: %v", left)
		}
	})
}

// A check of this node's own counter that waits for the copy is timed, one that
// does not is not.
func TestChecksThatWaitAreTimed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, handoverRules)
		cfg, registry := m.config(t, 0, set), meter.NewRegistry()
		cfg.Registry = registry
		a, b := start(t, cfg), start(t, m.config(t, 1, set))
		settle(t, a, b)
		time.Sleep(2 * time.Second) // the copies are complete
		for _, tier := range []string{"big", "sync"} {
			own := uint64(0)
			for i := range 20 {
				req := limit.Request{Key: fmt.Sprint(i), Tier: tier}
				if at, err := a.Locate(t.Context(), req); err != nil || at.Owner != "node-0" {
					continue // Locate is a check as well, and leaves this node
				}
				now := timings(t, registry)
				if v := check(t, a, req); v.Source != limit.SourceOwner {
					t.Fatalf("%+v", v)
				}
				own += timings(t, registry) - now
			}
			if tier == "sync" && own == 0 || tier == "big" && own > 0 {
				t.Errorf("%s: %d checks of own counters were timed", tier, own)
			}
		}
		stop(t, a, b)
	})
}

// Rules that clients have of their own, ten thousand perhaps, are told apart by their
// names alone, and from those of any tier.
func TestChecksAreCountedByRule(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var text strings.Builder
		for _, tier := range []string{"client", "client/own", "client%2Fown", "/"} {
			fmt.Fprintf(&text, "  %q: [{name: own, algorithm: token_bucket, limit: 1, window: 1h}, {name: own/own, by: [route], algorithm: token_bucket, limit: 1000, window: 1h}]\n", tier)
		}
		text.WriteString("clients:\n")
		for i := range 100 {
			fmt.Fprintf(&text, "  cust_%d: {rules: [{name: own, algorithm: token_bucket, limit: %d, window: 1h}]}\n", i, 10+i)
		}
		cfg, registry := newMemory().config(t, 0, parseRules(t, "tiers:\n"+text.String())), meter.NewRegistry()
		cfg.Registry = registry
		n := start(t, cfg)
		time.Sleep(time.Second)
		if got := countedOf(t, registry); len(got) != 0 {
			t.Errorf("before the first check: %v", got)
		}
		want := map[string]float64{}
		for i := range 100 {
			check(t, n, limit.Request{Key: fmt.Sprintf("cust_%d", i)})
		}
		want["/own allowed owner"] = 100
		for tier, label := range map[string]string{"client": "client", "client/own": "client%2Fown", "client%2Fown": "client%252Fown", "/": "%2F"} {
			for range 3 {
				check(t, n, limit.Request{Key: "x" + tier, Tier: tier, Route: "GET /"})
			}
			want[label+"/own allowed owner"], want[label+"/own denied owner"], want[label+"/own/own allowed owner"] = 1, 2, 3
		}
		if got := countedOf(t, registry); !maps.Equal(got, want) {
			t.Errorf("counted %v, want %v", got, want)
		}
		putLimits(t, n, "client", window(5)) // what was counted was counted
		time.Sleep(time.Second)
		check(t, n, limit.Request{Key: "y", Tier: "client"})
		check(t, n, limit.Request{Key: "cust_1"})
		want["client/all allowed owner"], want["/own allowed owner"] = 1, 101
		if got := countedOf(t, registry); !maps.Equal(got, want) {
			t.Errorf("after a change of rules: %v, want %v", got, want)
		}
		stop(t, n)
	})
}

// Prometheus takes the first value of a series for no increase. So whatever may be
// counted is 0 before: of the rules in force from when they are, and of failures.
func TestSeriesBeginAtZero(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		set := parseRules(t, "tiers: {default: [{name: all, algorithm: token_bucket, limit: 1, window: 1h}, {name: plan, by: [attribute plan], on_missing: deny, algorithm: token_bucket, limit: 1, window: 1h}, {name: trial, by: [route], shadow: true, algorithm: token_bucket, limit: 1, window: 1h}]}")
		cfg, registry := newMemory().config(t, 0, set), meter.NewRegistry()
		cfg.Registry = registry
		n := start(t, cfg)
		time.Sleep(time.Second)
		checks := checksTotal(t, registry)
		if _, err := n.PutLimits("free", []byte(`{"rules":[{"limit":-1}]}`), live.Precondition{}); err == nil {
			t.Error("a bad rule was put")
		}
		putLimits(t, n, "free", window(5))
		time.Sleep(time.Second)
		maps.Copy(checks, checksTotal(t, registry))
		for _, series := range []string{
			"default/all allowed owner", "default/all denied owner", "default/all allowed forwarded", "default/all denied forwarded",
			"default/all denied deny_cache", "default/all allowed fallback", "default/all denied fallback",
			"default/trial shadow_denied owner", "free/all denied owner", "default/plan denied ",
		} {
			if value, there := checks[series]; !there || value != 0 {
				t.Errorf("%s: %v, %v; want 0", series, value, there)
			}
		}
		for series, want := range map[string]float64{
			"ringlimit_forward_errors_total timeout": 0, "ringlimit_forward_errors_total full": 0, "ringlimit_forward_errors_total refund": 0,
			"ringlimit_counters_refused_total": 0, "ringlimit_counter_bytes_max": float64(budget.Divide(n.cfg.Memory).Table),
			"ringlimit_rule_changes_total made": 1, "ringlimit_rule_changes_total refused": 1,
			"ringlimit_handoff_partitions_total out": 0,
		} {
			if value, there := valuesOf(t, registry)[series]; !there || value != want {
				t.Errorf("%s: %v, %v; want %v", series, value, there, want)
			}
		}
		stop(t, n)
	})
}

// countedOf is checksTotal without the series that are 0.
func countedOf(t *testing.T, g meter.Gatherer) map[string]float64 {
	t.Helper()
	all := checksTotal(t, g)
	maps.DeleteFunc(all, func(_ string, value float64) bool { return value == 0 })
	return all
}

// valuesOf is all counters and gauges by "name value-of-the-label".
func valuesOf(t *testing.T, g meter.Gatherer) map[string]float64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			all[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return all
}

// checksTotal is ringlimit_checks_total by "rule verdict source".
func checksTotal(t *testing.T, g meter.Gatherer) map[string]float64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "ringlimit_checks_total" {
				l := m.GetLabel() // by name: rule, source, verdict
				all[l[0].GetValue()+" "+l[2].GetValue()+" "+l[1].GetValue()] = m.GetCounter().GetValue()
			}
		}
	}
	return all
}

// checksOf is checksTotal of one node.
func checksOf(t *testing.T, n *Node) map[string]float64 {
	t.Helper()
	return checksTotal(t, n.Registry())
}

// timings is how many checks there are in the histogram.
func timings(t *testing.T, g meter.Gatherer) uint64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "ringlimit_check_duration_seconds" {
			return f.GetMetric()[0].GetHistogram().GetSampleCount()
		}
	}
	t.Fatal("no histogram")
	return 0
}
