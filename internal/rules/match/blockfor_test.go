package match_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func parseOneRule(fields string) (*Set, error) {
	return Parse("rules.yaml", []byte("tiers: {default: [{name: a, "+fields+"}]}"))
}

func TestBlockForAndStartsAreRendered(t *testing.T) {
	const window = "algorithm: fixed_window, limit: 100000, window: 1h"
	set, err := parseOneRule(window + ", starts: first_request, block_for: 90m")
	if err != nil {
		t.Fatal(err)
	}
	if body := string(set.LimitsJSON()); !strings.Contains(body, `"starts":"first_request"`) || !strings.Contains(body, `"block_for":"1h30m"`) {
		t.Error(body)
	}
	for r := range set.Rules() {
		if r.LeaseTick() != 0 {
			t.Error("a rule that blocks is leased")
		}
	}
	set, err = parseOneRule(window + ", starts: clock, block_for: ''")
	if err != nil {
		t.Fatal(err)
	}
	if body := string(set.LimitsJSON()); strings.Contains(body, "starts") || strings.Contains(body, "block_for") {
		t.Error(body)
	}
}

func TestBadBlockForAndStarts(t *testing.T) {
	const window = "algorithm: fixed_window, limit: 5, window: 1h, "
	for fields, want := range map[string]string{
		window + "block_for: 60":                                               "block_for: is \"60\"; it must be a duration",
		window + "block_for: 1y":                                               "block_for: is \"1y\"",
		window + "block_for: 0s":                                               "longer than 0",
		window + "block_for: 1ns":                                              "from 1ms",
		window + "block_for: 1h, scope: global":                                "block_for: cannot be combined with scope: global",
		"algorithm: concurrency, limit: 5, block_for: 1h":                      "block_for: does not apply to concurrency",
		"unlimited: true, block_for: 1h":                                       "block_for: has no effect",
		window + "starts: first":                                               "use clock or first_request",
		"algorithm: token_bucket, limit: 5, window: 1h, starts: first_request": "starts: applies only to fixed_window",
	} {
		if _, err := parseOneRule(fields); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", fields, err, want)
		}
	}
}

func TestOverridesAndBillingDaysKeepBlockFor(t *testing.T) {
	set := parsePlans(t, `
tiers:
  default: [{name: a, algorithm: fixed_window, limit: 5, window: month, block_for: 1h}]
clients:
  overridden: {overrides: {a: {limit: 9}}}
  billed: {billing_day: 5}
  both: {billing_day: 5, overrides: {a: {limit: 9}}}
`)
	for _, key := range []string{"overridden", "billed", "both"} {
		if block := winnersFor(t, set, limit.Request{Key: key})[0].Rule.Block(); block == nil || block.Window != time.Hour {
			t.Errorf("%s: the block is %+v", key, block)
		}
	}
}

func TestFormerCountersOutlastBlocksAndOverrides(t *testing.T) {
	for _, tt := range []struct {
		fields, client string
		want           time.Duration
	}{
		{"", "{tier: default}", time.Minute},
		{", block_for: 3h", "{tier: default}", 3 * time.Hour},
		{", block_for: 3h", "{overrides: {a: {window: 5h}}}", 5 * time.Hour},
	} {
		withFields := func(more string) *Set {
			return parsePlans(t, "tiers: {default: [{name: a, algorithm: fixed_window, limit: 5, window: 1m"+tt.fields+more+"}]}\nclients: {c: "+tt.client+"}")
		}
		now := time.Unix(0, 0)
		list, _ := withFields("").FormerCountersAfter(tierName(DefaultTier), &withFields(", counter: shared").Table, now)
		if len(list) != 1 || list[0].Until.Sub(now) != tt.want+spreadTime {
			t.Errorf("%+v: the former counters are %v", tt, list)
		}
	}
}
