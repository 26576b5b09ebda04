package match_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/limit"
)

const costsFile = `
tiers:
  default:
    - name: daily
      algorithm: fixed_window
      limit: 1000
      window: day
      costs: {"POST /v1/export": 10, "/v1/reports/": 5, "/v1/reports/small": 1, "report.create": 7}
  flat:
    - {name: daily, algorithm: fixed_window, limit: 1000, window: day, costs: {"*": 2, "/v1/export": 3}}
clients:
  vip: {overrides: {daily: {limit: 5000}}}
  a: {rules: [{name: own, algorithm: fixed_window, limit: 9, window: day, costs: {/x: 2}}]}
  b: {rules: [{name: own, algorithm: fixed_window, limit: 9, window: day, costs: {/x: 3}}]}
`

func TestRouteCosts(t *testing.T) {
	set := parse(t, costsFile)
	for _, c := range []struct {
		req  limit.Request
		want int64
	}{
		{limit.Request{Key: "k"}, 1},
		{limit.Request{Key: "k", Route: "GET /v1/export"}, 1},
		{limit.Request{Key: "k", Route: "POST /V1/Export"}, 10},
		{limit.Request{Key: "k", Route: "POST /v1/export?all=1"}, 10},
		{limit.Request{Key: "k", Route: "POST /v1%2Fexport"}, 10},
		{limit.Request{Key: "k", Route: "POST /v1/reports/..;/export"}, 10},
		{limit.Request{Key: "k", Route: "GET /v1/reports/large"}, 5},
		{limit.Request{Key: "k", Route: "GET /v1/reports/small"}, 1},
		{limit.Request{Key: "k", Route: "report.create"}, 7},
		{limit.Request{Key: "k", Route: "POST /v1/export", Claimed: true, IP: netip.MustParseAddr("192.0.2.1")}, 10},
		{limit.Request{Key: "k", Tier: "flat"}, 2},
		{limit.Request{Key: "k", Tier: "flat", Route: "GET /v1/export"}, 3},
		{limit.Request{Key: "vip", Route: "POST /v1/export"}, 10},
		{limit.Request{Key: "a", Route: "GET /x"}, 2},
		{limit.Request{Key: "b", Route: "GET /x"}, 3},
	} {
		var m Matches
		if err := set.Match(&c.req, &m); err != nil || len(m.Winners) == 0 {
			t.Fatalf("%+v: %d limits, %v", c.req, len(m.Winners), err)
		}
		for _, w := range m.Winners {
			if got := w.Weight.Times(1); got != c.want {
				t.Errorf("%s on %q costs %d under %s; want %d", c.req.Key, c.req.Route, got, w.Rule.Name, c.want)
			}
		}
		explanation, err := explain.Request(set, &c.req)
		if err != nil {
			t.Fatal(err)
		}
		first := explanation.Rules[0]
		if max(first.Cost, 1) != c.want || strings.HasSuffix(first.Outcome, fmt.Sprint("the route costs ", c.want)) != (c.want > 1) {
			t.Errorf("%s on %q is explained as %+v; want the cost %d", c.req.Key, c.req.Route, first, c.want)
		}
	}
}

func TestRouteCostsApplyToASingleRuleWithoutAllocating(t *testing.T) {
	set := parsef(t, "tiers: {default: [%s]}", hourly("hourly", 100, "costs: {POST /v1/Export: 10}")).IgnoringPathCase()
	req := limit.Request{Key: "k", Route: "POST /v1/export"}
	var m Matches
	allocations := testing.AllocsPerRun(10, func() { _ = set.Match(&req, &m) })
	if allocations > 0 || m.Winners[0].Weight != 10 {
		t.Errorf("%v allocations, and the cost %d; want 0 and 10", allocations, m.Winners[0].Weight)
	}
}

func TestInvalidRouteCosts(t *testing.T) {
	const window = "algorithm: fixed_window, window: day, "
	for fields, want := range map[string]string{
		window + `costs: 10`:                          "it must be a mapping",
		window + `costs: {/x: 0}`:                     "for a free route",
		window + `costs: {/x: 1000001}`:               "from 1 to 1000000",
		window + `costs: {/x: 1.5}`:                   "whole number",
		window + `costs: {"": 2}`:                     "empty pattern",
		window + `costs: {"/u/:id": 2}`:               "write /u/{id}",
		window + `costs: {"/{a}/x": 2, "/x/{b}": 3}`:  "conflicts",
		`algorithm: concurrency, costs: {/export: 2}`: "does not apply to concurrency",
	} {
		_, err := Parse("rules.yaml", []byte("tiers: {default: [{name: r, limit: 5, "+fields+"}]}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want an error with %q", fields, err, want)
		}
	}
	set := parse(t, "tiers: {default: [{name: r, limit: 5, "+window+"costs: {/x: 6}}]}")
	if warnings := fmt.Sprint(set.Warnings()); !strings.Contains(warnings, "denies every request for this route") {
		t.Errorf("a cost above the limit gets the warnings %s", warnings)
	}
}
