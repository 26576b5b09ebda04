package httpapi

import (
	"net/http"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

func TestMissingRoute(t *testing.T) {
	const client, method = "X-Forwarded-For: 198.51.100.7", "X-Original-Method: POST"
	for _, test := range []struct {
		name, appended string
		headers        []string
		want           bool
	}{
		{"only an address", "", []string{client}, true},
		{"no method", "", []string{"X-Original-URI: /login"}, true},
		{"a header that is not read", "", []string{method, "X-Original-URL: https://example.com/login"}, true},
		{"nginx without forwarding headers", "?deny_status=403", []string{"X-API-Key: a"}, true},
		{"a middleware without forwarding headers", "?unidentified_status=400", nil, true},
		{"an option and a route", "?deny_status=403", []string{method, "X-Original-URI: /login"}, false},
		{"an option in the client's own query", "/login?deny_status=403", nil, false},
		{"a health check with a query", "?probe=1", nil, false},
		{"a route in headers", "", []string{client, method, "X-Original-URI: /login"}, false},
		{"a route in the path", "/", []string{client}, false},
		{"our own path in headers", "", []string{client, method, "X-Original-URI: /v1/authorize"}, false},
		{"our own path in the path", gate.AuthorizePath, []string{client}, false},
		{"a repeated header", "", []string{client, method, method, "X-Original-URI: /login"}, false},
		{"a health check through a sidecar", "", []string{"X-Forwarded-Proto: http"}, false},
		{"curl", "", []string{"X-API-Key: a"}, false},
	} {
		got := false
		cfg := config(fronttest.Limited(t, 3))
		cfg.MissingRoute = func(*http.Request) { got = true }
		fronttest.Do(New(cfg), fronttest.From("192.0.2.1:1", "GET", gate.AuthorizePath+test.appended, test.headers...))
		if got != test.want {
			t.Errorf("%s: got %t, want %t", test.name, got, test.want)
		}
	}
}
