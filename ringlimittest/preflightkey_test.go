package ringlimittest_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// allowedFromManyAddresses checks req from 20 addresses, and returns how often it is allowed. A request without a key
// gets the key of its address.
func allowedFromManyAddresses(t *testing.T, l *ringlimittest.Limiter, req limit.Request) (n int) {
	t.Helper()
	for i := range byte(20) {
		from := req
		from.IP = netip.AddrFrom4([4]byte{192, 0, 2, i})
		if from.Key == "" {
			from.Key = "ip:" + from.IP.String()
		}
		v, err := l.Check(t.Context(), from)
		if err != nil {
			t.Fatal(err)
		}
		if v.Allowed {
			n++
		}
	}
	return n
}

func TestPreflightsWithAKeyHaveTheirOwnCounter(t *testing.T) {
	const three = "name: r, algorithm: fixed_window, limit: 3, window: 1h"
	ann := limit.Request{Key: "ann"}
	for name, test := range map[string]struct {
		tier, more string
		req        limit.Request
		want       int // preflights, and also requests afterward
	}{
		"a key":            {"{" + three + "}", "", ann, 3},
		"an attribute":     {"{by: [attribute user], " + three + "}", "", limit.Request{Attributes: map[string]string{"user": "ann"}}, 3},
		"an account":       {"{by: [account], " + three + "}", "", limit.Request{Attributes: map[string]string{"account": "acme"}}, 3},
		"a client's rule":  {"{name: low, algorithm: fixed_window, limit: 2, window: 1h}", "clients: {ann: {rules: [{" + three + "}]}}", ann, 3},
		"a shared counter": {"{counter: c, " + three + "}", "", ann, 3},
		"a block":          {"{block_for: 2h, " + three + "}", "", ann, 3},
		"a global rule":    {"{scope: global, " + three + "}", "", ann, 3},
		"a shadow rule":    {"{shadow: true, " + three + "}", "", ann, 20},
	} {
		l := limiterWithDefaults(t, test.tier, test.more)
		preflight := test.req
		preflight.Preflight = true
		preflights := allowedFromManyAddresses(t, l, preflight)
		requests := allowedFromManyAddresses(t, l, test.req)
		if preflights != test.want || requests != test.want {
			t.Errorf("%s: allowed %d preflights and then %d requests, want %d of each", name, preflights, requests, test.want)
		}
	}
}

func TestUsageIgnoresPreflightsAndAResetClearsThem(t *testing.T) {
	l := limiterWithDefaults(t, "{name: r, algorithm: fixed_window, limit: 3, window: 1h, block_for: 2h}", "")
	ann := limit.Request{Key: "ann"}
	preflight := limit.Request{Key: "ann", Preflight: true}
	allowedFromManyAddresses(t, l, preflight)
	usage, err := l.Usage(t.Context(), ann)
	if err != nil || len(usage.Limits) != 1 || usage.Limits[0].Used != 0 || !usage.Limits[0].BlockedUntil.IsZero() {
		t.Errorf("the usage is %+v, %v", usage, err)
	}
	if _, err := l.Reset(t.Context(), ann, ""); err != nil {
		t.Fatal(err)
	}
	if n := allowedFromManyAddresses(t, l, preflight); n != 3 {
		t.Errorf("allowed %d preflights after a reset, want 3", n)
	}
}

func TestPreflightsAndConcurrencyLimits(t *testing.T) {
	for _, test := range []struct {
		by, key string
		allowed bool
	}{
		{"client", "ann", false},
		{"everyone", "ann", false},
		{"everyone", "ip:192.0.2.1", false},
		{"client", "ip:192.0.2.1", true}, // the limit of anonymous clients must not deny a customer's preflights
	} {
		l := limiterWithDefaults(t, "{name: r, algorithm: concurrency, limit: 1, by: ["+test.by+"]}", "")
		hold, _, err := l.Reserve(t.Context(), limit.Request{Key: test.key})
		if err != nil {
			t.Fatal(err)
		}
		v, err := l.Check(t.Context(), limit.Request{Key: test.key, Preflight: true})
		if err != nil || v.Allowed != test.allowed {
			t.Errorf("%+v: got %+v, %v", test, v, err)
		}
		hold.Settle(0)
	}
}

func TestPosingAsAProxyLiftsNoLimitOfPreflights(t *testing.T) {
	const byUser = "{name: login, by: [attribute user], algorithm: fixed_window, limit: 3, window: 1h}"
	const ownRule = "clients: {192.0.2.0/24: {rules: [{name: own, by: [ip], algorithm: fixed_window, limit: 1, window: 1h}]}}"
	const withAddressRule = "," + addressRule
	onlyAPIKeys := []string{"header:X-API-Key"}
	for name, test := range map[string]struct {
		target, rules, more string
		header              string
		keys                []string
		want                int
	}{
		"an attribute":        {target: "/?user=ann", rules: withAddressRule, want: 3},
		"only API keys":       {target: "/?user=ann", rules: withAddressRule, keys: onlyAPIKeys, want: 3},
		"no attribute":        {target: "/", want: 100},
		"a rule by address":   {target: "/", rules: withAddressRule, want: 100},
		"a network's rule":    {target: "/", rules: withAddressRule, more: ownRule, want: 100},
		"a session":           {target: "/", header: "Cookie", want: 2},
		"a password":          {target: "/", header: "Authorization", want: 2},
		"a session, no key":   {target: "/", header: "Cookie", keys: onlyAPIKeys, want: 0},
		"a blocked address":   {target: "/", more: "blocked: [{ip: 192.0.2.1}]", want: 0},
		"an exempted address": {target: "/?user=ann", rules: withAddressRule, more: "exempt: [{ip: 192.0.2.1}]", want: 110},
	} {
		identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: test.keys, Attributes: map[string]string{"user": "query:user"}})
		if err != nil {
			t.Fatal(err)
		}
		l := limiterWithDefaults(t, anonymousQuota+","+byUser+test.rules, test.more)
		limited := httpfront.Middleware(httpfront.Config{Checker: l, Identity: identity})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		proxy := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("Via", "1.1 proxy")
			if test.header != "" {
				r.Header.Set(test.header, "x")
			}
			limited.ServeHTTP(w, r)
		})
		if n := countAllowed(proxy, http.MethodOptions, test.target); n != test.want {
			t.Errorf("%s: allowed %d preflights, want %d", name, n, test.want)
		}
	}
}

func TestPreflightsWithAKeyBehindAnUnknownProxy(t *testing.T) {
	const quota = "{name: r, algorithm: fixed_window, limit: 105, window: 1h}" // more than preflight-by-address allows
	const shared = "{name: r, by: [everyone], algorithm: fixed_window, limit: 105, window: 1h}"
	for tier, want := range map[string][2]int{quota: {105, 105}, quota + "," + addressRule: {5, 0}, shared: {100, 105}} {
		cfg := httpfront.Config{Checker: limiterWithDefaults(t, tier, "")}
		cfg.Request = func(_ *http.Request, q *limit.Request) error {
			q.Key = "ann"
			return nil
		}
		limited := httpfront.Middleware(cfg)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		proxy := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("X-Forwarded-For", "198.51.100.7")
			limited.ServeHTTP(w, r)
		})
		preflights := countAllowed(proxy, http.MethodOptions, "/")
		requests := countAllowed(proxy, http.MethodPost, "/")
		if got := [2]int{preflights, requests}; got != want {
			t.Errorf("%s: allowed %d preflights and requests, want %d", tier, got, want)
		}
	}
}

func TestAnonymousPreflightsSkipARuleByClientAndAttribute(t *testing.T) {
	l := limiterWithDefaults(t, "{name: site, by: [client, attribute host], algorithm: fixed_window, limit: 3, window: month}", "")
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Attributes: map[string]string{"host": "host"}})
	if err != nil {
		t.Fatal(err)
	}
	h := httpfront.Middleware(httpfront.Config{Checker: l, Identity: identity})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	if n := countAllowed(h, http.MethodOptions, "/"); n != 100 {
		t.Errorf("allowed %d preflights, want the 100 of one second", n)
	}
}

// The gateway forwards the body, whatever ringlimit does with its own copy.
func TestAuthorizeTakesNoUnknownLengthForAPreflight(t *testing.T) {
	for _, proto := range []int{1, 2, 3} {
		server := httpapi.New(httpapi.Config{Checker: fronttest.Node(limiterWithDefaults(t, anonymousQuota, ""))})
		gateway := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.ProtoMajor = proto
			r.ContentLength = -1
			server.ServeHTTP(w, r)
		})
		if n := countAllowed(gateway, http.MethodOptions, "/v1/authorize"); n != 2 {
			t.Errorf("HTTP/%d: allowed %d requests, want 2", proto, n)
		}
	}
}

func TestExplanationOfAPreflightWithAKey(t *testing.T) {
	l := limiterWithDefaults(t, anonymousQuota, "")
	for _, fields := range []string{"", `,"limit":{"name":"code","algorithm":"fixed_window","limit":3,"window":"1h"}`} {
		r := httptest.NewRequest(http.MethodPost, "/v1/check", strings.NewReader(`{"key":"ann","preflight":true,"explain":true`+fields+`}`))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		httpapi.New(httpapi.Config{Checker: fronttest.Node(l)}).ServeHTTP(w, r)
		if got := w.Body.String(); !strings.Contains(got, "; CORS preflights have a separate counter") {
			t.Errorf("the response is %s", got)
		}
	}
}
