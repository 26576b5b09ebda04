package limiter

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// preflightsPassed returns how many of 50 preflights from 192.0.2.1 are not denied.
func preflightsPassed(h http.Handler, target string, headers ...string) (n int) {
	r := httptest.NewRequest(http.MethodOptions, target, nil)
	r.Header.Set("Origin", "https://app.example")
	r.Header.Set("Access-Control-Request-Method", "GET")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	for range 50 {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != http.StatusTooManyRequests {
			n++
		}
	}
	return n
}

func TestPreflightsAndLimitsInCode(t *testing.T) {
	via := []string{"Via", "1.1 proxy"}
	for name, test := range map[string]struct {
		options    []Option
		target     string
		headers    []string
		preflights int // that pass
		requests   int // that pass afterward
	}{
		"a limit per address":            {nil, "/", nil, 2, 0},
		"an anonymous client":            {[]Option{By(userOf)}, "/", nil, 20, 2},
		"an anonymous client of a proxy": {[]Option{By(userOf)}, "/", via, 20, 2},
		"a key in the URL":               {[]Option{By(userOf)}, "/?user=ann", nil, 20, 2},
		"a key in the URL, and a proxy":  {[]Option{By(userOf)}, "/?user=ann", via, 2, 0},
		"a forgery with a session":       {[]Option{By(userOf)}, "/?user=ann", []string{"Cookie", "s=1"}, 2, 0},
		"a forgery with a password":      {[]Option{By(userOf)}, "/", []string{"Authorization", "Basic x"}, 2, 0},
		"a forgery with an API key":      {[]Option{ByHeader("X-Key")}, "/", []string{"X-Key", "ann"}, 2, 0},
	} {
		h := New(ringlimittest.New(nil)).Limit("hourly", 2, time.Hour, test.options...)(ok())
		expect(t, name+": preflights", preflightsPassed(h, test.target, test.headers...), test.preflights)
		expect(t, name+": requests", passed(h, test.target, test.headers...), test.requests)
	}
}

func TestAPreflightDoesNotCostTheEstimate(t *testing.T) {
	tokens := New(ringlimittest.New(nil)).Limit("tokens", 1000, time.Hour, By(userOf), Estimate(1000))
	expect(t, "preflights", preflightsPassed(tokens(ok()), "/"), 50)

	model := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { httpfront.Spent(r, 5000) })
	expect(t, "forged preflights that do work", preflightsPassed(tokens(model), "/"), 2)
}
