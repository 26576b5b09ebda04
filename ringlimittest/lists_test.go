package ringlimittest_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestExemptRequestsLeaveTheCountersAlone(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(
		rules.Tier("default", rules.PerHour("hourly", 2), rules.AtOnce("slots", 1).CountBy("client", "route")),
		rules.Exempt(rules.ListEntry{Route: "/healthz"})))
	counted, exempt := limit.Request{Key: "a"}, limit.Request{Key: "a", Route: "GET /healthz"}
	_, _ = l.Check(t.Context(), counted)
	for range 3 {
		if h, v, err := l.Reserve(t.Context(), exempt); h != nil || v != (limit.Verdict{Allowed: true}) || err != nil {
			t.Errorf("reserve: %v, %+v, %v", h, v, err)
		}
		_, _ = l.Refund(t.Context(), exempt)
	}
	if v, _ := l.Check(t.Context(), counted); !v.Allowed || v.Remaining != 0 {
		t.Errorf("the second counted request: %+v", v)
	}
}

func TestBlockEndsByTheLimitersClock(t *testing.T) {
	end := ringlimittest.New(nil).Now().Add(time.Hour)
	l := ringlimittest.New(rules.MustNew(rules.Blocked(rules.ListEntry{Client: "a", Until: end})))
	l.Advance(time.Minute)
	if v, _ := l.Check(t.Context(), limit.Request{Key: "a"}); v.Reason != limit.Blocked || v.RetryAfter != 59*time.Minute {
		t.Errorf("during the block: %+v", v)
	}
	if err := l.Wait(t.Context(), limit.Request{Key: "a"}); err != nil || l.Now().Before(end) {
		t.Errorf("Wait returned %v at %v", err, l.Now())
	}
}

func TestListsApplyToRequestsWithoutAKey(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Blocked(rules.ListEntry{IP: "192.0.2.1"}), rules.Exempt(rules.ListEntry{Route: "/healthz"})))
	for _, c := range []struct {
		missing, from, path string
		want                int
	}{
		{"allow", "192.0.2.1:1", "/", 429},
		{"allow", "192.0.2.2:1", "/", 200},
		{"deny", "192.0.2.2:1", "/healthz", 200},
		{"deny", "192.0.2.2:1", "/", 429},
	} {
		identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}, Missing: c.missing})
		if err != nil {
			t.Fatal(err)
		}
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil)
		r.RemoteAddr = c.from
		httpfront.Middleware(httpfront.Config{Checker: l, Identity: identity})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%+v: status %d", c, w.Code)
		}
	}
}

func TestOnlyAResumedHoldPassesABlock(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.AtOnce("slots", 5)), rules.Blocked(rules.ListEntry{Client: "a"})))
	req := limit.Request{Key: "a", Resume: true}
	if v, err := l.Check(t.Context(), req); v.Reason != limit.Blocked || err != nil {
		t.Errorf("a check: %+v, %v", v, err)
	}
	holding := req
	holding.Holds = new(limit.Holds)
	l.CheckAll(t.Context(), []limit.Request{req, holding}, func(i int, v *limit.Verdict, err error) {
		if err != nil || v.Allowed != (i == 1) {
			t.Errorf("request %d of a batch: %+v, %v", i, v, err)
		}
	})
	if h, v, err := l.Reserve(t.Context(), req); h == nil || !v.Allowed || err != nil {
		t.Errorf("a reservation: %v, %+v, %v", h, v, err)
	}
}

func TestWarningOfAnExemptProxy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.PerHour("hourly", 100)),
			rules.Exempt(rules.ListEntry{IP: "10.0.0.0/8"}, rules.ListEntry{Route: "/healthz"})))
		for name, c := range map[string]struct {
			trusted                       []string
			from, forwardedFor, key, path string
			warnings                      int
		}{
			"an unknown proxy":         {[]string{"none"}, "10.0.0.1:1", "203.0.113.9", "a", "/", 1},
			"the same without a key":   {[]string{"none"}, "10.0.0.1:1", "203.0.113.9", "", "/", 1},
			"a trusted proxy":          {[]string{"10.0.0.1"}, "10.0.0.1:1", "10.0.0.7", "a", "/", 0},
			"a client":                 {nil, "10.0.0.7:1", "", "a", "/", 0},
			"only the route is exempt": {nil, "192.0.2.1:1", "203.0.113.9", "a", "/healthz", 0},
		} {
			identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}, TrustedProxies: c.trusted})
			if err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			cfg := httpfront.Config{Checker: l, Identity: identity, Now: l.Now, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			handler := httpfront.Middleware(cfg)(http.NotFoundHandler())
			for range 3 {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil)
				r.RemoteAddr = c.from
				r.Header.Set("X-API-Key", c.key)
				if c.forwardedFor != "" {
					r.Header.Set("X-Forwarded-For", c.forwardedFor)
				}
				handler.ServeHTTP(httptest.NewRecorder(), r)
			}
			if strings.Count(log.String(), "which is exempt") != c.warnings {
				t.Errorf("%s: want %d warnings, got: %s", name, c.warnings, log.String())
			}
		}
	})
}

func TestMiddlewareTellsIPv6NeighborsApart(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Blocked(rules.ListEntry{IP: "2001:db8::1/128"})))
	handler := httpfront.Middleware(httpfront.Config{Checker: l})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for from, want := range map[string]int{"[2001:db8::1]:1": 429, "[2001:db8::2]:1": 200} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.RemoteAddr = from
		handler.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: status %d", from, w.Code)
		}
	}
}
