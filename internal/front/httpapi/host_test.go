package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

// A page whose name resolves to 127.0.0.1 can neither read rules nor spend quota. Programs and
// gateways that use other names keep working.
func TestDNSRebinding(t *testing.T) {
	const (
		check     = `{"key":"a"}`
		explained = `{"key":"a","explain":true}`
		page      = "http://page.example:7700"
	)
	for _, c := range []struct {
		method, path, body, host, origin string
		status                           int
	}{
		{"GET", "/v1/limits", "", "127.0.0.1:7700", "", 200},
		{"GET", "/v1/limits", "", "localhost:9999", "", 200},
		{"GET", "/v1/limits", "", "10.1.2.3:7700", "", 200},
		{"GET", "/v1/limits", "", "App.Localhost.", "", 200},
		{"GET", "/v1/limits", "", "page.example:7700", "", 403},
		{"HEAD", "/v1/limits", "", "page.example", "", 403},
		{"GET", "/v1/limits/free", "", "localhost.page.example:7700", "", 403},
		{"POST", "/v1/check", explained, "page.example:7700", "", 403},
		{"POST", "/v1/checks", `{"checks":[` + explained + `]}`, "page.example:7700", "", 403},
		{"POST", "/v1/check", explained, "localhost:7700", "", 200},
		{"POST", "/v1/check", check, "page.example:7700", page, 403},
		{"POST", "/v1/refund", check, "page.example:7700", "null", 403},
		{"POST", "/v1/check", check, "ringlimit.internal:7700", "", 200},
		{"POST", "/v1/check", check, "shop.example", "https://shop.example", 200},
		{"POST", "/v1/authorize", "", "page.example:7700", page, 200},
		{"GET", "/v1/authorize/v1/limits", "", "shop.example", "", 200},
		{"GET", "/readyz", "", "page.example:7700", "", 200},
	} {
		r := httptest.NewRequest(c.method, "http://"+c.host+c.path, strings.NewReader(c.body))
		r.Header.Set("Content-Type", "application/json")
		if c.origin != "" {
			r.Header.Set("Origin", c.origin)
		}
		server := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7700}
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, server))
		cfg := config(fronttest.Limited(t, 10))
		cfg.Loopback = true
		if status, body := fronttest.Answer(fronttest.Do(New(cfg), r)); status != c.status {
			t.Errorf("%+v: %d %s", c, status, body)
		}
	}
}

func TestASidecarCannotReadRulesOnLoopback(t *testing.T) {
	cfg := config(fronttest.Limited(t, 10))
	cfg.Loopback = true
	if status, body := fronttest.Answer(fronttest.Do(New(cfg), fronttest.From("127.0.0.6:1", "GET", "http://localhost:7700/v1/limits"))); status != 403 {
		t.Errorf("%d %s", status, body)
	}
}

func TestAnyHostReadsRulesOffLoopback(t *testing.T) {
	r := httptest.NewRequest("GET", "http://ringlimit.internal:7700/v1/limits", nil)
	if status, body := fronttest.Answer(fronttest.Do(New(config(fronttest.Limited(t, 10))), r)); status != 200 {
		t.Errorf("%d %s", status, body)
	}
}

func TestWebPagesCannotRefundOrReset(t *testing.T) {
	for _, c := range []struct {
		host, origin, site, contentType string
		status                          int
	}{
		{"10.0.0.1:7700", "http://page.example", "", "text/plain", 403},
		{"10.0.0.1:7700", "http://page.example", "", "text/plain; a=application/json", 403},
		{"10.0.0.1:7700", "http://page.example", "", "application/json, text/plain", 403},
		{"127.0.0.1:7700", "http://127.0.0.1:8080", "same-site", "", 403},
		{"page.example:7700", "http://page.example:7700", "", "application/json", 403},
		{"page.example:7700", "null", "", "application/json", 403},
		{"10.0.0.1:7700", "", "", "text/plain", 400}, // a form in a browser that sends no Origin
	} {
		for _, path := range []string{"/v1/refund", "/v1/reset"} {
			r := httptest.NewRequest("POST", "http://"+c.host+path, strings.NewReader(`{"key":"a"}`))
			r.Header.Set("Content-Type", c.contentType)
			if c.origin != "" {
				r.Header.Set("Origin", c.origin)
				r.Header.Set("Sec-Fetch-Site", c.site)
			}
			server := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7700}
			r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, server))
			if status, body := fronttest.Answer(fronttest.Do(New(config(fronttest.Limited(t, 10))), r)); status != c.status {
				t.Errorf("%s %+v: %d %s", path, c, status, body)
			}
		}
	}
}

func TestGatewaysMayPassOnTheHeadersOfBrowsers(t *testing.T) {
	for _, host := range []string{"10.0.0.1:7700", "ringlimit.internal:7700", "api.shop.example"} {
		r := httptest.NewRequest("POST", "http://"+host+"/v1/refund", strings.NewReader(`{"key":"a"}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Origin", "https://shop.example")
		r.Header.Set("Sec-Fetch-Site", "same-site")
		server := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7700}
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, server))
		if status, body := fronttest.Answer(fronttest.Do(New(config(fronttest.Limited(t, 10))), r)); status != http.StatusOK {
			t.Errorf("%s: %d %s", host, status, body)
		}
	}
}

// A page could send JSON if the server allowed that in a preflight.
func TestPreflightsAreRefused(t *testing.T) {
	for _, path := range []string{"/v1/refund", "/v1/reset"} {
		r := httptest.NewRequest("OPTIONS", "http://10.0.0.1:7700"+path, nil)
		r.Header.Set("Origin", "http://page.example")
		r.Header.Set("Access-Control-Request-Method", "POST")
		w := httptest.NewRecorder()
		New(config(fronttest.Limited(t, 10))).ServeHTTP(w, r)
		if w.Code < http.StatusBadRequest || w.Header().Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
	}
}
