package gateways

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// limited is how many requests of a client the rules admit.
const limited = 5

// application responds behind the gateways.
func application(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.RequestURI, "/echo/") {
		echo(w, r)
		return
	}
	switch r.URL.Path {
	case "/forbidden":
		http.Error(w, "the application says no", http.StatusForbidden)
		return
	case "/broken":
		panic(http.ErrAbortHandler)
	case "/upload":
		io.Copy(io.Discard, r.Body)
	case "/hints":
		w.WriteHeader(http.StatusEarlyHints)
	case "/own":
		w.Header().Set("RateLimit", `"own";r=1`)
		w.Header().Set("RateLimit-Policy", `"own";q=1`)
		w.Header().Set("X-RateLimit-Limit", "own")
		w.Header().Set("X-RateLimit-Remaining", "own")
		w.Header().Set("X-RateLimit-Reset", "own")
	}
	io.WriteString(w, "the application")
}

func TestClients(t *testing.T) {
	needReal(t)
	l := newLand(t)
	n := newNodes(t, l, "--deadline", "400ms", "--max-retry-wait", "1m") // with this deadline, a busy machine counts exactly
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
	t.Run("gateways", func(t *testing.T) {
		eachGateway(t, func(t *testing.T, g *gateway) {
			r := g.start(t, l, closed, app, n.addresses(g)...)
			t.Run("admitted and refused", func(t *testing.T) { admittedAndRefused(t, l.client(t), r, g) })
			t.Run("X-RateLimit headers", func(t *testing.T) { xRateLimitHeaders(t, l.client(t), r, g) })
			t.Run("made-up headers", func(t *testing.T) { madeUp(t, l.client(t), r, g) })
			t.Run("proxy in front", func(t *testing.T) { proxied(t, clientAt(t, l.proxy), r, l.host(t), l.host(t)) })
			t.Run("attributes", func(t *testing.T) { attributes(t, l.client(t), r) })
			t.Run("preflights with a key", func(t *testing.T) { preflightsWithAKey(t, l, r, g) })
			t.Run("preflights with a body", func(t *testing.T) { preflightsWithABody(t, l, r, g) })
			t.Run("its own 403", func(t *testing.T) { ownRefusals(t, l.client(t), r, g) })
			t.Run("invalid input", func(t *testing.T) { invalidInput(t, l.client(t), r) })
			t.Run("forged identity", func(t *testing.T) { forgedIdentity(t, l.client(t), r) })
			t.Run("side by side", func(t *testing.T) {
				without := g.withoutRinglimit(t).start(t, l, closed, app, n.addresses(g)...)
				sideBySide(t, l.client(t), without, r)
			})
			if g.setsOrg[0] != "" {
				t.Run("sets an attribute", func(t *testing.T) {
					edited := *g
					edited.adds = g.setsOrg
					overwrittenAttribute(t, l.client(t), edited.start(t, l, closed, app, n.addresses(g)...))
				})
			}
			if g.port != "" {
				t.Run("all headers", func(t *testing.T) { allHeaders(t, l.client(t), r) })
				t.Run("odd requests", func(t *testing.T) { oddRequests(t, l.client(t), r) })
			}
			if !g.silent {
				t.Run("headers once", func(t *testing.T) { headersOnce(t, l.client(t), r, g) })
				t.Run("gRPC", func(t *testing.T) { refusedCall(t, l, r) })
			}
		})
	})
}

func admittedAndRefused(t *testing.T, c *client, r running, g *gateway) {
	for i := range limited {
		path, want := "/", 200
		if i == 0 {
			path, want = "/forbidden", 403
		}
		a := c.get(t, r.url+path)
		if a.status != want || !strings.Contains(a.body, "the application") ||
			!g.silent && (a.header.Get("RateLimit") == "" || a.header.Get("RateLimit-Policy") == "") {
			t.Errorf("request %d: %v", i+1, a)
		}
	}
	a := c.get(t, r.url)
	if a.status != 429 || a.header.Get("Retry-After") == "" || a.header.Get("Content-Type") != "application/problem+json" ||
		a.header.Get("Cache-Control") != "no-store" || !strings.Contains(a.header.Get("RateLimit"), "per-client") || !strings.Contains(a.header.Get("RateLimit-Policy"), "q=5") {
		t.Errorf("over the limit: %v", a)
	}
	if a.header.Get("X-Should-Retry") != "false" {
		t.Errorf("a wait of an hour lacks X-Should-Retry: %v", a)
	}
	if a := c.get(t, r.url+"/load"); a.status != 200 || a.header.Values("X-Should-Retry") != nil {
		t.Errorf("another limit: %v", a)
	}
}

// Whatever the application does, the final response has ringlimit's headers, and only those.
func headersOnce(t *testing.T, c *client, r running, g *gateway) {
	// /broken is first, because some gateways pass the failure on by closing a connection that was used before.
	for _, path := range []string{"/broken", "/own", "/hints", "/upload"} {
		if path == "/hints" && g.noHints {
			continue
		}
		var lines []string
		if path == "/upload" {
			lines = []string{"Expect: 100-continue"}
		}
		a, err := c.do(t.Context(), "POST", r.url+path, strings.NewReader("a body"), lines...)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"RateLimit", "RateLimit-Policy"} {
			values := a.header.Values(name)
			if len(values) != 1 || !strings.HasPrefix(values[0], `"per-client"`) || strings.Contains(values[0], "own") {
				t.Errorf("%s of %s: %v", name, path, a)
			}
		}
	}
}

// useUp sends as many requests as a client may.
func useUp(t *testing.T, c *client, r running) {
	t.Helper()
	for range limited {
		if a := c.get(t, r.url); a.status != 200 {
			t.Fatalf("before the limit: %v", a)
		}
	}
}

func madeUp(t *testing.T, c *client, r running, g *gateway) {
	useUp(t, c, r)
	for _, lines := range [][]string{
		{"X-Forwarded-For: 203.0.113.77"},
		{"X-Forwarded-For: 203.0.113.78", "X-Forwarded-For: 203.0.113.79"},
		{"X-Forwarded-For: 203.0.113.77", "Connection: close, X-Forwarded-For"},
		{"X-Tier: gold"},
		{"X-Tier: gold", "Connection: close, X-Tier"},
		{"X-Original-Method: GET", "X-Original-URI: /load"},
		{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /load"},
		{"X-Original-Method: GET", "X-Original-URI: /load", "Connection: close, X-Original-Method, X-Original-URI"},
		{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /load", "Connection: close, X-Forwarded-Method, X-Forwarded-Uri"},
	} {
		a := c.get(t, r.url, lines...)
		if a.status != 429 && !(g.strict && a.status == 400) {
			t.Errorf("with %q: %v, want 429", lines, a)
		}
	}
}

// Each organization, team and host may send one request. Each gateway has its own host.
func attributes(t *testing.T, c *client, r running) {
	for i, test := range []struct {
		path, header string
		want         int
	}{
		{"/org", "X-Org-Id: " + c.host, 200},
		{"/org", "x-org-id: " + c.host, 200}, // the gateway removes the header, so no organization is charged
		{"/team?team=" + c.host, "Accept: */*", 200},
		{"/team?a=b&team=" + c.host, "X-Forwarded-Uri: /team?team=made-up", 429},
		{"/team?team=other-" + c.host, "Accept: */*", 200},
		{"/host", "Accept: */*", 200},
		{"/host", "X-Forwarded-Host: made-up." + c.host, 429},
	} {
		if a := c.get(t, r.url+test.path, test.header, fmt.Sprintf("X-API-Key: %s-%d", c.host, i)); a.status != test.want {
			t.Errorf("%+v: %v", test, a)
		}
	}
}

// If the gateway sets the organization on the marked line, the client's header does not choose the counter.
func overwrittenAttribute(t *testing.T, c *client, r running) {
	for i, want := range []int{200, 429} {
		claimed := fmt.Sprintf("X-Org-Id: %s-%d", c.host, i)
		if a := c.get(t, r.url+"/org", claimed); a.status != want {
			t.Errorf("with %q: %v, want %d", claimed, a, want)
		}
	}
	if a := c.get(t, r.url+"/echo/headers", "X-Org-Id: forged"); strings.Contains(a.body, "forged") || !strings.Contains(a.body, "X-Org-Id") {
		t.Errorf("the application must get only the gateway's X-Org-Id: %s", a.body)
	}
}

// ringlimit rejects a request that names two teams.
func invalidInput(t *testing.T, c *client, r running) {
	if a := c.get(t, r.url+"/team?team=a&team=b"); a.status != 400 {
		t.Errorf("%v, want 400", a)
	}
}

// Behind another proxy, clients are told apart by the address that this proxy adds, and not by
// what stands left of it.
func proxied(t *testing.T, proxy *client, r running, users ...string) {
	for i := range limited + 1 {
		want := 200
		if i == limited {
			want = 429
		}
		if a := proxy.get(t, r.url, "X-Forwarded-For: "+users[1]+", "+users[0]); a.status != want {
			t.Errorf("request %d of a client behind a proxy: %v, want %d", i+1, a, want)
		}
	}
	if a := proxy.get(t, r.url, "X-Forwarded-For: "+users[1]); a.status != 200 {
		t.Errorf("another client behind the proxy: %v, want 200", a)
	}
}

// A gRPC client would repeat a call that is refused by an HTTP status.
func refusedCall(t *testing.T, l *land, r running) {
	c := l.client(t)
	useUp(t, c, r)
	conn, err := grpc.NewClient("passthrough:///"+r.grpc, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(c.dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var header, trailer metadata.MD
	_, err = healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}, grpc.Header(&header), grpc.Trailer(&trailer))
	if status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a refused call ends with %v, want %v", err, codes.ResourceExhausted)
	}
	received := metadata.Join(header, trailer)
	for _, name := range []string{"Retry-After", "RateLimit", "RateLimit-Policy", "X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset"} {
		if values := received.Get(name); len(values) != 1 {
			t.Errorf("a refused call has %s: %q, want one value", name, values)
		}
	}
}

// What the gateway itself forbids stays forbidden, and does not become a 429.
func ownRefusals(t *testing.T, c *client, r running, g *gateway) {
	for _, path := range g.forbids {
		if a := c.get(t, r.url+path); a.status != 403 {
			t.Errorf("%s, which the gateway forbids: %v, want 403", path, a)
		}
	}
}

// Allowed and denied requests get each X-RateLimit header once, even if the application sets it too.
func xRateLimitHeaders(t *testing.T, c *client, r running, g *gateway) {
	for sent := 1; sent <= limited+1; sent++ {
		a := c.get(t, r.url+"/own")
		if g.silent && sent <= limited {
			continue
		}
		number := func(name string) int {
			n, err := strconv.Atoi(strings.Join(a.header.Values(name), ","))
			if err != nil {
				t.Errorf("request %d: %s is not one number: %v", sent, name, a)
			}
			return n
		}
		remaining := max(limited-sent, 0)
		if number("X-RateLimit-Limit") != limited || number("X-RateLimit-Remaining") != remaining {
			t.Errorf("request %d: %v, want %d of %d remaining", sent, a, remaining, limited)
		}
		if number("X-RateLimit-Reset") < 1e9 {
			t.Errorf("request %d: %v, want a Unix time in X-RateLimit-Reset", sent, a)
		}
	}
}

// Gateways that ask by a protocol of their own lose no header.
func allHeaders(t *testing.T, c *client, r running) {
	for range limited + 1 {
		a := c.get(t, r.url)
		for _, name := range []string{"Limit", "Remaining", "Reset"} {
			if len(a.header.Values("RateLimit-"+name)) != 1 || len(a.header.Values("X-RateLimit-"+name)) != 1 {
				t.Errorf("%s is missing: %v", name, a)
			}
		}
	}
}

// No request is so odd that the gateway takes it for one that no node has answered, which would be a 503 here.
func oddRequests(t *testing.T, c *client, r running) {
	useUp(t, c, r)
	for size := 14_000; size < 17_000; size += 50 { // around HAProxy's buffer
		a, err := c.do(t.Context(), "GET", r.url, nil, "Cookie: "+strings.Repeat("x", size), "Connection: close")
		if err != nil && size > 15_000 {
			continue // it hangs up on what is too long, also before all is sent
		}
		if a.status != 429 && a.status != 400 && a.status != 431 {
			t.Errorf("with %d bytes of headers: %v", size, a)
		}
	}
	for _, a := range []answer{c.get(t, r.url, "X-API-Key: a", "X-API-Key: b"), c.get(t, r.url+strings.Repeat("/x", 4500))} {
		if a.status != 400 {
			t.Errorf("bad input: %v", a)
		}
	}
}
