package gateways

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// siteApplication answers with the status in the query, and describes the request in the body.
func siteApplication(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch r.URL.Path {
	case "/broken":
		panic(http.ErrAbortHandler)
	case "/error-page":
		_, _ = io.WriteString(w, errorPage)
		return
	case "/healthz":
		w.Header().Set("X-RateLimit-Limit", "own")
	}
	w.Header().Set("X-Powered-By", "the application")
	w.Header().Set("Cache-Control", "max-age=7")
	w.Header().Set("Retry-After", "7")
	w.Header().Set("WWW-Authenticate", "Bearer")
	if status, err := strconv.Atoi(r.URL.Query().Get("status")); err == nil {
		w.WriteHeader(status)
	}
	_, _ = fmt.Fprintf(w, "the application got %d bytes from %s over %s",
		len(body), r.Header.Values("X-Real-IP"), r.Header.Values("X-Forwarded-Proto"))
}

// siteTest is a gateway that runs the example inside a site with its own settings.
type siteTest struct {
	site
	land *land
	url  string
}

// The examples change none of a site's headers, statuses, error pages and body limits.
func TestInsideASite(t *testing.T) {
	needReal(t)
	l := newLand(t)
	n := newNodes(t, l, "--deadline", "400ms")
	eachGateway(t, func(t *testing.T, g *gateway) { insideASite(t, l, g, n.addresses(g)) })
}

func insideASite(t *testing.T, l *land, g *gateway, nodes []string) {
	own := g.site(t)
	edited := *g
	edited.edits = own.edits
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(siteApplication)})

	t.Run("checked", func(t *testing.T) {
		s := siteTest{own, l, edited.start(t, l, closed, app, nodes...).url}
		s.keepsResponses(t)
		if s.onlyApplication {
			return
		}
		s.keepsRequestHeaders(t)
		s.keepsBodyLimit(t)
		if s.onlyRouteFilters {
			return
		}
		s.keepsErrorPage(t)
		s.addsHeadersToDenials(t)
		switch g.name {
		case "nginx":
			s.keepsNginxLocations(t)
		case "traefik":
			s.keepsTraefikPing(t)
		case "envoy":
			s.keepsEnvoyGRPCStatus(t)
		}
	})
	if own.onlyApplication || own.onlyRouteFilters {
		return
	}
	t.Run("failing open", func(t *testing.T) {
		unused := l.host(t)
		s := siteTest{own, l, edited.start(t, l, open, app, unused+":7700", unused+":7710", unused+":7720").url}
		s.keepsResponses(t)
		s.keepsRequestHeaders(t)
		if !s.noErrorsWhileOpen {
			s.keepsBodyLimit(t)
			s.keepsErrorPage(t)
		}
	})
}

func expectHeader(t *testing.T, a answer, name string, want ...string) {
	t.Helper()
	if !slices.Equal(a.header.Values(name), want) {
		t.Errorf("got %v, want %s: %q", a, name, want)
	}
}

func expectAnswer(t *testing.T, a answer, status int, text string) {
	t.Helper()
	if a.status != status || !strings.Contains(a.body, text) {
		t.Errorf("got %v, want %d with %q", a, status, text)
	}
}

func (s siteTest) keepsResponses(t *testing.T) {
	c := s.land.client(t)
	for _, status := range []int{200, 400, 401, 403, 404, 429, 500, 503} {
		a := c.get(t, fmt.Sprint(s.url, "/echo/?status=", status))
		expectAnswer(t, a, status, "the application")
		expectHeader(t, a, "Cache-Control", "max-age=7")
		expectHeader(t, a, "Retry-After", "7")
		expectHeader(t, a, "WWW-Authenticate", "Bearer")
		if !s.onlyApplication {
			expectHeader(t, a, "Strict-Transport-Security", hsts)
			expectHeader(t, a, "X-Powered-By")
		}
	}
}

func (s siteTest) keepsRequestHeaders(t *testing.T) {
	a := s.land.client(t).get(t, s.url+"/echo/", "X-Real-IP: 203.0.113.9", "X-Forwarded-Proto: forged")
	expectAnswer(t, a, 200, "from ["+realIP+"] over [https]")
}

// upload sends a body of the given size, with Content-Length or in chunks.
func (s siteTest) upload(t *testing.T, c *client, method, path string, size int, chunked bool, lines ...string) answer {
	t.Helper()
	var body io.Reader = strings.NewReader(strings.Repeat("x", size))
	if chunked {
		body = io.MultiReader(body)
	}
	a, err := c.do(t.Context(), method, s.url+path, body, lines...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func (s siteTest) keepsBodyLimit(t *testing.T) {
	c := s.land.client(t)
	received := fmt.Sprint("got ", bodyLimit, " bytes")
	expectAnswer(t, s.upload(t, c, "POST", "/echo/", bodyLimit, false), 200, received)
	expectAnswer(t, s.upload(t, c, "POST", "/echo/", bodyLimit/2, true), 200, fmt.Sprint("got ", bodyLimit/2, " bytes"))
	if !s.onlyRouteFilters {
		likeAPreflight := []string{"Origin: https://app.example", "Access-Control-Request-Method: POST"}
		expectAnswer(t, s.upload(t, c, "OPTIONS", "/echo/", bodyLimit, false, likeAPreflight...), 200, received)
	}

	s.expectTooLarge(t, c, "/echo/", bodyLimit+1, false)
	if !s.limitsOnlyKnownLengths {
		s.expectTooLarge(t, c, "/echo/", bodyLimit+1, true)
	}
}

func (s siteTest) expectTooLarge(t *testing.T, c *client, path string, size int, chunked bool) {
	t.Helper()
	// Without Expect, the gateway may close the connection while the client is still sending.
	c.Transport.(*http.Transport).ExpectContinueTimeout = time.Second
	a := s.upload(t, c, "POST", path, size, chunked, "Expect: 100-continue")
	if s.largeBodyIs502 && a.status == 502 {
		return
	}
	expectAnswer(t, a, 413, "")
}

// A request that ends at the error page counts only once, so the client can send as many as its limit allows.
func (s siteTest) keepsErrorPage(t *testing.T) {
	c := s.land.client(t)
	for range limited {
		a, err := c.do(t.Context(), "POST", s.url+"/broken", nil, "Connection: close")
		if err != nil {
			t.Fatal(err)
		}
		expectAnswer(t, a, 502, errorPage)
	}
}

func (s siteTest) addsHeadersToDenials(t *testing.T) {
	c := s.land.client(t)
	useUp(t, c, running{url: s.url})
	a := c.get(t, s.url+"/index.html")
	expectAnswer(t, a, 429, "quota-exceeded")
	expectHeader(t, a, "Strict-Transport-Security", hsts)
	expectHeader(t, a, "Content-Type", "application/problem+json")
}

// Locations keep their own access control and body limit, and a location for health probes is not limited.
func (s siteTest) keepsNginxLocations(t *testing.T) {
	c := s.land.client(t)
	expectAnswer(t, c.get(t, s.url+"/private"), 403, errorPage)
	for _, chunked := range []bool{false, true} {
		expectAnswer(t, s.upload(t, c, "POST", "/echo/upload", 2*bodyLimit, chunked), 200, "the application")
		s.expectTooLarge(t, c, "/echo/upload", 2*bodyLimit+1, chunked)
	}

	useUp(t, c, running{url: s.url})
	probe := c.get(t, s.url+"/healthz")
	expectAnswer(t, probe, 200, "the application")
	expectHeader(t, probe, "X-RateLimit-Limit", "own")
}

func (s siteTest) keepsTraefikPing(t *testing.T) {
	c := s.land.client(t)
	useUp(t, c, running{url: s.url})
	expectAnswer(t, c.get(t, s.url+"/ping"), 200, "OK")
}

// Envoy sends its own 429 to a gRPC client as UNAVAILABLE.
func (s siteTest) keepsEnvoyGRPCStatus(t *testing.T) {
	a := s.upload(t, s.land.client(t), "POST", "/busy", 0, false, "Content-Type: application/grpc")
	expectHeader(t, a, "Grpc-Status", "14")
}
