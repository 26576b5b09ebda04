package ringlimittest_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

const (
	anonymousQuota = "{name: monthly, algorithm: fixed_window, limit: 2, window: month}"
	addressRule    = "{name: per-ip, by: [ip], algorithm: fixed_window, limit: 5, window: 1h}"
	dryRun         = "{name: tried, by: [ip], shadow: true, algorithm: fixed_window, limit: 5, window: 1h}"
	ruleForAll     = "{name: all, by: [everyone], algorithm: fixed_window, limit: 3, window: 1h}"
)

func limiterWithDefaults(t *testing.T, defaultTier, more string) *ringlimittest.Limiter {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte("tiers: {default: ["+defaultTier+"]}\n"+more))
	if err != nil {
		t.Fatal(err)
	}
	return ringlimittest.New(set)
}

// countAllowed sends a request with the headers of a preflight 110 times, and returns how often it is allowed.
func countAllowed(h http.Handler, method, target string) (n int) {
	r := httptest.NewRequest(method, target, nil)
	r.Header.Set("Origin", "https://app.example")
	r.Header.Set("Access-Control-Request-Method", "GET")
	if target == "/v1/authorize" {
		r = httptest.NewRequest(http.MethodGet, target, nil)
		r.Header = http.Header{
			"Origin": {"https://app.example"}, "Access-Control-Request-Method": {"GET"},
			"X-Forwarded-Method": {method}, "X-Forwarded-Uri": {"/orders"}, "X-Forwarded-For": {"192.0.2.1"},
		}
		r.RemoteAddr = "10.0.0.1:1"
	}
	for range 110 {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code == http.StatusOK {
			n++
		}
	}
	return n
}

func TestAnonymousPreflightsAreLimitedOnlyPerSecond(t *testing.T) {
	const addressQuota = "{name: monthly, by: [ip], algorithm: fixed_window, limit: 2, window: month}"
	const routeRule = "{name: orders, route_pattern: /orders, by: [ip], algorithm: fixed_window, limit: 5, window: 15m}"
	const needsOrg = "{name: org, by: [attribute org], on_missing: deny, algorithm: fixed_window, limit: 1, window: 1h}"
	for name, test := range map[string]struct {
		tier, more string
		identity   httpfront.IdentityConfig
		preflights int // that are allowed
		requests   int // that are allowed afterward
	}{
		"a quota":              {tier: anonymousQuota, preflights: 100, requests: 2},
		"a quota by address":   {tier: addressQuota, preflights: 100, requests: 2},
		"a route by address":   {tier: routeRule, preflights: 100, requests: 5},
		"a rule by address":    {tier: anonymousQuota + "," + addressRule, preflights: 100, requests: 2},
		"a rule for everyone":  {tier: ruleForAll, preflights: 100, requests: 3},
		"a dry run by address": {tier: ruleForAll + "," + dryRun, preflights: 100, requests: 3},
		"a missing attribute":  {tier: needsOrg, preflights: 100, requests: 0},
		"no anonymous quota":   {tier: "{name: none, algorithm: fixed_window, limit: 0, window: 1h}", preflights: 100, requests: 0},
		"no limit":             {tier: "{name: all, unlimited: true}", preflights: 110, requests: 110},
		"a blocked address":    {tier: anonymousQuota, more: "blocked: [{ip: 192.0.2.1}]", preflights: 0, requests: 0},
		"an exempt address":    {tier: anonymousQuota, more: "exempt: [{ip: 192.0.2.1}]", preflights: 110, requests: 110},
		"no backstop":          {tier: anonymousQuota, identity: httpfront.IdentityConfig{AddressLimit: "off"}, preflights: 100, requests: 2},
		"only API keys": {
			tier: anonymousQuota, identity: httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}}, preflights: 100, requests: 0,
		},
	} {
		test.identity.TrustedProxies = []string{"10.0.0.1"}
		identity, err := httpfront.NewIdentity(test.identity)
		if err != nil {
			t.Fatal(err)
		}
		for _, target := range []string{"/orders", "/v1/authorize"} {
			cfg := httpfront.Config{Checker: limiterWithDefaults(t, test.tier, test.more), Identity: identity}
			var h http.Handler = httpapi.New(httpapi.Config{Checker: fronttest.Node(cfg.Checker), Identity: (*gate.Identity)(identity)})
			if target == "/orders" {
				h = httpfront.Middleware(cfg)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			}
			preflights := countAllowed(h, http.MethodOptions, target)
			requests := countAllowed(h, http.MethodGet, target)
			if preflights != test.preflights || requests != test.requests {
				t.Errorf("%s, %s: allowed %d preflights and then %d requests, want %d and %d",
					name, target, preflights, requests, test.preflights, test.requests)
			}
		}
	}
}

func TestPreflightsNeverLockOutABrowser(t *testing.T) {
	ip := netip.MustParseAddr("192.0.2.1")
	for by, key := range map[string]string{"client": "ip:192.0.2.1", "attribute host": "ip:192.0.2.1", "ip": "ann"} {
		l := limiterWithDefaults(t, "{name: monthly, by: ["+by+"], algorithm: fixed_window, limit: 20, window: month}", "")
		req := limit.Request{Key: key, IP: ip, Claimed: true, Preflight: true, Attributes: map[string]string{"host": "api.example"}}
		for i := range 500 {
			v, err := l.Check(t.Context(), req)
			if err != nil || !v.Allowed {
				t.Fatalf("by %s: preflight %d got %+v, %v", by, i, v, err)
			}
			l.Advance(10 * time.Millisecond)
		}
	}
}

func TestPreflightInACheck(t *testing.T) {
	l := limiterWithDefaults(t, anonymousQuota+","+addressRule, "")
	body := `{"key":"ip:192.0.2.1","ip":"192.0.2.1","preflight":true,"claimed":true,"explain":true}`
	r := httptest.NewRequest(http.MethodPost, "/v1/check", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	httpapi.New(httpapi.Config{Checker: fronttest.Node(l)}).ServeHTTP(w, r)
	got := w.Body.String()
	if !strings.Contains(got, `"rule":"preflight-by-address"`) || strings.Count(got, "skipped: the request is a CORS preflight") != 2 {
		t.Errorf("the response is %s", got)
	}

	v, err := l.Check(t.Context(), limit.Request{Key: "ip:192.0.2.1", IP: netip.MustParseAddr("192.0.2.1")})
	if err != nil || v.Rule.Name != "monthly" || v.Remaining != 1 {
		t.Errorf("the next request got %+v, %v; want 1 left of the monthly quota", v, err)
	}
}
