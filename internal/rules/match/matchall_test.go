package match_test

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

func matchEveryRoute(t *testing.T, s *Set, req limit.Request) []Winner {
	t.Helper()
	var m Matches
	if err := s.MatchAll(&req, &m); err != nil {
		t.Fatal(err)
	}
	return m.Winners
}

func TestMatchAllLeavesOutHiddenRules(t *testing.T) {
	s := parse(t, levels)
	for tier, want := range map[string]string{
		"":     "default/all default/second default/charges",
		"free": "default/all default/second free/job free/v1 free/user free/me free/root free/rest free/rpc",
		"any":  "any/star any/slash",
	} {
		if got := ruleNames(matchEveryRoute(t, s, limit.Request{Key: "k", Tier: tier})); got != want {
			t.Errorf("tier %q: got %s, want %s", tier, got, want)
		}
	}
	if err := s.MatchAll(&limit.Request{Key: "k", Tier: "gold"}, new(Matches)); err == nil {
		t.Error("an unknown tier was accepted")
	}
}

func TestMatchAllNamesOnlyWhatTheRequestCan(t *testing.T) {
	s := parse(t, `
tiers:
  default:
    - {name: each, by: [client, route], algorithm: token_bucket, limit: 10, window: 60s}
    - {name: logins, route_pattern: POST /login, by: [ip], on_missing: deny, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: files, route_pattern: /files/, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: index, route_pattern: "/files/{$}", unlimited: true}
    - {name: file, route_pattern: "/files/{name}", unlimited: true}
`)
	ip := netip.MustParseAddr("192.0.2.1")
	for _, tt := range []struct {
		req  limit.Request
		want string
	}{
		{limit.Request{Key: "k"}, "default/files"},
		{limit.Request{Key: "k", Route: "GET /a"}, "default/each default/files"},
		{limit.Request{Key: "k", IP: ip}, "default/logins default/files"},
		{limit.Request{Key: "k", IP: ip, Claimed: true}, "default/logins default/files default/files-by-address"},
	} {
		if got := ruleNames(matchEveryRoute(t, s, tt.req)); got != tt.want {
			t.Errorf("%+v: got %s, want %s", tt.req, got, tt.want)
		}
	}
}

// Whatever a check counts on some route, MatchAll finds without that route.
func TestMatchAllCoversMatch(t *testing.T) {
	s := parse(t, levels).HashingNames(customer.NewNamer(BothNames, [16]byte{1}))
	s.Keys().Namer.SetFormerKeys([][16]byte{{2}})
	req := limit.Request{Key: "k", Tier: "free", Secret: true, Claimed: true, IP: netip.MustParseAddr("192.0.2.1")}
	all := matchEveryRoute(t, s, req)
	for _, req.Route = range []string{"", "POST /v1/charges", "HEAD /v1/users/7", "GET /v1/users/me", "GET /v2", "PUT /v3/a/b", "charge.create", "/shop.v1.Orders/Create"} {
		for _, w := range matchAll(t, s, req) {
			if !slices.ContainsFunc(all, func(found Winner) bool { return bytes.Equal(found.Counter, w.Counter) }) {
				t.Errorf("%s: the counter %q is missing", req.Route, w.Counter)
			}
		}
	}
}

func TestOnlyTheEmptyRouteIsSampledIfNoRuleCanApply(t *testing.T) {
	const file = "tiers: {default: [{name: r, route_pattern: GET /a, by: [%s], algorithm: fixed_window, limit: 1, window: day}]}"
	for by, want := range map[string]int{"client": 1, "account": 2} {
		routes, err := parseAccounts(t, fmt.Sprintf(file, by)).SampleRoutes(new(limit.ForAccount("acme")))
		if err != nil || len(routes) != want {
			t.Errorf("by %s: got %q, %v; want %d routes", by, routes, err, want)
		}
	}
}
