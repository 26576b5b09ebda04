package match_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/limit"
)

const quotasAndRoutes = `
tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: 3, window: 1m}
    - {name: login, route_pattern: "POST /login", algorithm: token_bucket, limit: 5, window: 15m}
  free:
    - {name: monthly, algorithm: fixed_window, limit: 10, window: month}
    - {name: search, route_pattern: "GET /search", algorithm: token_bucket, limit: 600, window: 1m}
    - {name: exports, route_pattern: "POST /exports", algorithm: fixed_window, limit: 2, window: month}
    - {name: status, route_pattern: "GET /status", priority: 1, algorithm: token_bucket, limit: 9, window: 1m}
    - {name: health, route_pattern: "GET /healthz", unlimited: true}
  pro: [{name: faster, algorithm: token_bucket, limit: 20, window: 1m}]
  partner: [{name: logins, route_pattern: "POST /login", algorithm: token_bucket, limit: 8, window: 15m}]
  staff: [{name: first, priority: 1, algorithm: token_bucket, limit: 20, window: 1m}]
  internal: [{name: all, unlimited: true}]
clients:
  more: {tier: free, rules: [{name: larger, algorithm: fixed_window, limit: 15, window: month}]}
  quick: {tier: pro, rules: [{name: fastest, algorithm: token_bucket, limit: 99, window: 1m}]}
`

func TestOneLimitDoesNotSwitchOffAnotherKind(t *testing.T) {
	s := parse(t, quotasAndRoutes)
	for _, test := range []struct{ key, tier, route, want string }{
		{"k", "free", "GET /orders", "monthly"},
		{"k", "free", "GET /search", "search monthly"},
		{"k", "free", "POST /exports", "exports"},
		{"k", "free", "GET /status", "status"},
		{"k", "free", "GET /healthz", ""},
		{"k", "free", "POST /login", "monthly login"},
		{"k", "pro", "GET /orders", "faster"},
		{"k", "pro", "POST /login", "faster login"},
		{"k", "partner", "POST /login", "logins"},
		{"k", "staff", "POST /login", "first"},
		{"k", "internal", "POST /login", ""},
		{"more", "", "GET /search", "larger"},
		{"quick", "", "POST /login", "fastest login"},
		{"quick", "free", "GET /orders", "fastest monthly"},
	} {
		var m Matches
		req := limit.Request{Key: test.key, Tier: test.tier, Route: test.route}
		if err := s.Match(&req, &m); err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, w := range m.Winners {
			names = append(names, w.Rule.Name)
		}
		if got := strings.Join(names, " "); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
		if n := testing.AllocsPerRun(10, func() { _ = s.Match(&req, &m) }); n > 0 {
			t.Errorf("%+v: %v allocations", test, n)
		}
	}
}

func TestExplainSaysWhyARuleIsNotReplaced(t *testing.T) {
	s := parse(t, quotasAndRoutes)
	for route, want := range map[string]string{
		"GET /search": `applies; "search" is not a quota, so it does not replace one`,
		"POST /login": `applies; "monthly" has no route, so it does not replace a route rule of default`,
	} {
		x, err := explain.Request(s, &limit.Request{Key: "k", Tier: "free", Route: route})
		if err != nil || !slices.ContainsFunc(x.Rules, func(c explain.Consideration) bool { return c.Applies && c.Outcome == want }) {
			t.Errorf("%s: got %+v, %v", route, x.Rules, err)
		}
	}
}

// A tier or client can have a third of the limits of a request, but each may have as many quotas again.
func TestTooManyQuotasBesideRouteRules(t *testing.T) {
	rulesOf := func(prefix string) string {
		var all []string
		for i := range limit.MaxLimits / 3 {
			by := fmt.Sprintf("by: [attribute %s%d], on_missing: deny", prefix, i%8)
			all = append(all,
				hourly(fmt.Sprint("rate", i), 1, by, "route_pattern: /a"),
				fmt.Sprintf("{name: quota%d, %s, algorithm: fixed_window, limit: 1, window: day}", i, by))
		}
		return "[" + strings.Join(all, ",") + "]"
	}
	s := parsef(t, "tiers: {default: %s, free: %s}", rulesOf("a"), rulesOf("b"))
	err := s.Match(&limit.Request{Key: "k", Tier: "free", Route: "GET /a"}, new(Matches))
	if err == nil || !strings.Contains(err.Error(), "at most 192") {
		t.Errorf("got %v", err)
	}
}
