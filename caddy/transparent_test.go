package caddylimit

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front"
)

func TestHeadersDoNotChooseTheRoute(t *testing.T) {
	s := newSite(t)
	s.mustLoad(s.embedded(100, "")+"\nservers {\ntrusted_proxies static 127.0.0.1/32\ntrusted_proxies_strict\n}", "ringlimit")
	s.expect(429, "/api/shut", "X-Forwarded-For", "192.0.2.1", "X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/")
	s.expect(429, "/api/shut", "X-Forwarded-For", "192.0.2.1", "X-Original-Method", "GET", "X-Original-URI", "/")
}

// describe sends a request, and returns the response without the rate limit headers.
func (s *site) describe(path string) string {
	s.Helper()
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	r, _ := http.NewRequestWithContext(s.Context(), "POST", "http://"+s.address+path, strings.NewReader("a body"))
	response, err := transport.RoundTrip(r)
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	maps.DeleteFunc(response.Header, func(name string, _ []string) bool { return front.IsLimitHeader(name) || name == "Date" })
	return fmt.Sprintln(response.Status, response.Header, string(body), err, response.Trailer)
}

func TestAnAllowedRequestBehavesAsWithoutTheLimiter(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Trailer", "X-Tokens")
		fmt.Fprint(w, r.Method, r.RequestURI, string(body))
		w.Header().Set("X-Tokens", "1")
	}))
	defer backend.Close()
	routes := `
		error /error 418
		rewrite /rewritten /other?a=b
		request_body /oversized {
			max_size 2
		}
		reverse_proxy ` + backend.Listener.Addr().String() + `
	}
	handle_errors {
		respond "{err.status_code} {method} {uri}"
	}`
	responses := func(directive string) (all string) {
		s := newSite(t)
		global := s.embedded(1, "")
		s.write("rules.yaml", "tiers:\n  default: [{name: tokens, algorithm: sliding_window_log, limit: 100, window: 1h, estimate: 1}]")
		s.mustLoad(global, "route {\nheader X-Tokens site\n"+directive+routes)
		for _, path := range []string{"/", "/error", "/rewritten", "/oversized"} {
			all += s.describe(path)
		}
		return all
	}
	want := responses("")
	for _, options := range []string{"", "refusal error", "cost_header X-Tokens"} {
		if got := responses("ringlimit {\n" + options + "\n}"); got != want {
			t.Errorf("with %q:\n%s\nwithout the limiter:\n%s", options, got, want)
		}
	}
}
