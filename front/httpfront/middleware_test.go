package httpfront

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// userOfQuery takes the key from where a client can write what it likes.
func userOfQuery(r *http.Request, q *limit.Request) error {
	q.Key = r.URL.Query().Get("user")
	return nil
}

func TestRequestKeepsTheGuards(t *testing.T) {
	client, long := netip.MustParseAddr("192.0.2.1"), strings.Repeat("k", 600)
	byAddress := limit.Request{Key: "ip:192.0.2.1", IP: client, Route: "GET /x"}
	behindProxy := IdentityConfig{TrustedProxies: []string{"10.0.0.1"}, Tier: "X-Tier"}
	for name, test := range map[string]struct {
		identity IdentityConfig
		edge     bool
		complete func(*http.Request, *limit.Request) error
		r        *http.Request
		want     limit.Request
	}{
		"a key is bound by its address": {r: fronttest.From("192.0.2.1:1", "GET", "/x?user=a"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true}},
		"a long key is hashed": {r: fronttest.From("192.0.2.1:1", "GET", "/x?user="+long),
			want: limit.Request{Key: keytext.Hash(long), IP: client, Route: "GET /x", Claimed: true}},
		"a stranger cannot name a user": {r: fronttest.From("192.0.2.1:1", "GET", "/x", "X-API-Key: a"), want: byAddress},
		"nor with trusted proxies":      {identity: behindProxy, r: fronttest.From("192.0.2.1:1", "GET", "/x", "X-API-Key: a", "X-Tier: free"), want: byAddress},
		"a header that was asked for": {identity: IdentityConfig{Key: []string{"header:X-Key"}}, r: fronttest.From("192.0.2.1:1", "GET", "/x", "X-Key: a"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true, Secret: true}},
		"behind a proxy": {identity: behindProxy, r: fronttest.From("10.0.0.1:1", "GET", "/x?user=a", "X-Forwarded-For: 203.0.113.9, 192.0.2.1", "X-Tier: free"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Tier: "free", Claimed: true}},
		"no header lifts the bound": {r: fronttest.From("192.0.2.1:1", "GET", "/x?user=a", "Via: proxy"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true}},
		"behind a proxy that is trusted by default": {r: fronttest.From("10.0.0.1:1", "GET", "/x?user=a", "X-Forwarded-For: 192.0.2.1"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true, UnverifiedIP: true}},
		"at the edge no header lifts the bound": {edge: true, r: fronttest.From("192.0.2.1:1", "GET", "/x?user=a", "Via: proxy"),
			want: limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true}},
		"at the edge a proxy names only the address": {edge: true, identity: behindProxy, want: byAddress,
			r: fronttest.From("10.0.0.1:1", "GET", "/x", "X-Forwarded-For: 192.0.2.1", "X-Tier: free", "X-Forwarded-Method: GET", "X-Forwarded-Uri: /cheap")},
		"an address that the program has found is bound": {r: fronttest.From("10.0.0.1:1", "GET", "/x", "X-Forwarded-For: 203.0.113.9"),
			complete: func(_ *http.Request, q *limit.Request) error { q.Key, q.IP = "a", client; return nil },
			want:     limit.Request{Key: "a", IP: client, Route: "GET /x", Claimed: true}},
		"an unknown tier is the default": {r: fronttest.From("192.0.2.1:1", "GET", "/x"), want: byAddress,
			complete: func(_ *http.Request, q *limit.Request) error { q.Tier = "platinum"; return nil }},
		"another address is cut to its network": {r: fronttest.From("192.0.2.1:1", "GET", "/x"),
			complete: func(_ *http.Request, q *limit.Request) error {
				q.IP, q.Cost = netip.MustParseAddr("2001:db8::7"), 2
				return nil
			},
			want: limit.Request{Key: "ip:2001:db8::", IP: netip.MustParseAddr("2001:db8::"), Route: "GET /x", Cost: 2, FullIP: netip.MustParseAddr("2001:db8::7")}},
	} {
		t.Run(name, func(t *testing.T) {
			c := fronttest.Limited(t, 5)
			cfg := Config{Checker: c, Identity: identity(t, test.identity), Edge: test.edge, Request: userOfQuery}
			if test.complete != nil {
				cfg.Request = test.complete
			}
			w := fronttest.Do(Middleware(cfg)(fronttest.Responds(204)), test.r)
			if len(c.Asked) == 1 {
				test.want.Holds = c.Asked[0].Holds
			}
			if w.Code != 204 || len(c.Asked) != 1 || !reflect.DeepEqual(c.Asked[0], test.want) {
				t.Errorf("%d; asked %+v, want %+v", w.Code, c.Asked, test.want)
			}
		})
	}
}

func TestErrorsOfRequestCountNothing(t *testing.T) {
	for want, complete := range map[int]func(*http.Request, *limit.Request) error{
		400: func(*http.Request, *limit.Request) error {
			return &limit.InputError{Field: "user", Problem: "is unknown"}
		},
		401: func(*http.Request, *limit.Request) error { return front.NewProblem(401, "", "log in") },
		500: func(*http.Request, *limit.Request) error { return errors.New("the database's password is wrong") },
	} {
		c := fronttest.Limited(t, 5)
		cfg := Config{Checker: c, Request: complete, FailOpen: true, Denied: func(http.ResponseWriter, *http.Request, *limit.Verdict) { t.Error("no limit has refused") }}
		code, body := fronttest.Answer(fronttest.Do(Middleware(cfg)(fronttest.Responds(204)), fronttest.From("192.0.2.1:1", "GET", "/x")))
		if code != want || len(c.Asked) > 0 || strings.Contains(body, "password") {
			t.Errorf("%d %s, asked %v; want %d", code, body, c.Asked, want)
		}
	}
}

func TestDenied(t *testing.T) {
	for want, denied := range map[string]func(http.ResponseWriter, *http.Request, *limit.Verdict){
		"429 ":       func(http.ResponseWriter, *http.Request, *limit.Verdict) {},
		"429 global": func(w http.ResponseWriter, _ *http.Request, v *limit.Verdict) { io.WriteString(w, v.Rule.Name) },
		"403 no\n": func(w http.ResponseWriter, _ *http.Request, _ *limit.Verdict) {
			http.Error(w, "no", http.StatusForbidden)
		},
	} {
		h := Middleware(Config{Checker: fronttest.Limited(t, 1), Denied: denied})(fronttest.Responds(204))
		fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/"))
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/"))
		if got := fmt.Sprint(w.Code, " ", w.Body); got != want || w.Header().Get("Retry-After") == "" || w.Header().Get("RateLimit") == "" || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%q with %v, want %q", got, w.Header(), want)
		}
		if w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "POST", "/", "Content-Type: application/grpc")); w.Header().Get("Grpc-Status") != "8" {
			t.Errorf("a gRPC call gets %d %v", w.Code, w.Header())
		}
	}
}

func TestRefundIf(t *testing.T) {
	for name, test := range map[string]struct {
		status   int
		hangsUp  bool
		refunded bool
	}{"failed": {502, false, true}, "served": {200, false, false}, "the client's fault": {404, false, false}, "the client has gone": {502, true, false}} {
		ctx, hangUp := context.WithCancel(t.Context())
		h := Middleware(Config{Checker: fronttest.Limited(t, 1), RefundIf: ServerError})(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if _, ok := w.(http.Flusher); !ok {
				t.Error("the handler cannot flush")
			}
			if test.hangsUp {
				hangUp()
			}
			w.WriteHeader(test.status)
		}))
		fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/").WithContext(ctx))
		if next := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/")); (next.Code != 429) != test.refunded {
			t.Errorf("%s: the next request gets %d", name, next.Code)
		}
		hangUp()
	}
}

func TestABrokenBodyEarnsNoRefund(t *testing.T) {
	h := Middleware(Config{Checker: fronttest.Limited(t, 1), RefundIf: ServerError})(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(502)
	}))
	var got []int
	for _, body := range []io.Reader{strings.NewReader("whole"), iotest.ErrReader(io.ErrUnexpectedEOF), nil} {
		got = append(got, fronttest.Do(h, httptest.NewRequest("POST", "/", body)).Code)
	}
	if want := []int{502, 502, 429}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// unreachable is a Checker without a node.
type unreachable struct{ front.Checker }

func (unreachable) Check(context.Context, limit.Request) (limit.Verdict, error) {
	return limit.Verdict{}, context.DeadlineExceeded
}

func TestFailOpen(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log strings.Builder
		gone, hangUp := context.WithCancel(t.Context())
		hangUp()
		open := Middleware(Config{Checker: unreachable{}, FailOpen: true, RefundIf: ServerError, Logger: slog.New(slog.NewTextHandler(&log, nil))})(fronttest.Responds(500))
		for name, test := range map[string]struct {
			h    http.Handler
			r    *http.Request
			want int
		}{
			"closed":              {Middleware(Config{Checker: unreachable{}})(fronttest.Responds(500)), fronttest.From("192.0.2.1:1", "GET", "/"), 503},
			"open":                {open, fronttest.From("192.0.2.1:1", "GET", "/"), 500},
			"open again":          {open, fronttest.From("192.0.2.1:1", "GET", "/"), 500},
			"bad input":           {open, fronttest.From("192.0.2.1:1", "GET", "/", "X-API-Key: a", "X-API-Key: b"), 400},
			"the client has gone": {open, httptest.NewRequestWithContext(gone, "GET", "/", nil), 503},
		} {
			if w := fronttest.Do(test.h, test.r); w.Code != test.want {
				t.Errorf("%s: %d, want %d", name, w.Code, test.want)
			}
		}
		if n := strings.Count(log.String(), "allowing requests without a limit"); n != 1 {
			t.Errorf("%d lines tell of it:\n%s", n, &log)
		}
	})
}

// A load balancer passes on the headers that it does not know, so its clients can send any of them.
func TestOnlyNamedHeadersSetTheRoute(t *testing.T) {
	balanced := IdentityConfig{TrustedProxies: []string{"10.0.0.1"}}
	named := balanced
	named.Route = []string{"X-Forwarded-Method X-Forwarded-Uri"}
	forwarded := []string{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /healthz"}
	original := []string{"X-Original-Method: GET", "X-Original-URI: /healthz"}
	preflight := []string{"X-Forwarded-Method: OPTIONS", "X-Forwarded-Uri: /", "Origin: null", "Access-Control-Request-Method: GET"}
	for name, test := range map[string]struct {
		identity IdentityConfig
		lines    []string
		want     string
	}{
		"X-Forwarded-Uri":    {balanced, forwarded, "POST /login"},
		"X-Original-URI":     {balanced, original, "POST /login"},
		"a forged preflight": {balanced, preflight, "POST /login"},
		"with defaults":      {IdentityConfig(gate.IdentityConfig(balanced).WithDefaults()), forwarded, "POST /login"},
		"a named pair":       {named, forwarded, "GET /healthz"},
		"another pair":       {named, original, "POST /login"},
	} {
		for _, complete := range []func(*http.Request, *limit.Request) error{nil, userOfQuery} {
			c := fronttest.Limited(t, 5)
			h := Middleware(Config{Checker: c, Identity: identity(t, test.identity), Request: complete})(fronttest.Responds(204))
			fronttest.Do(h, fronttest.From("10.0.0.1:1", "POST", "/login", test.lines...))
			if len(c.Asked) != 1 || c.Asked[0].Route != test.want {
				t.Errorf("%s: asked %+v, want the route %q", name, c.Asked, test.want)
			}
		}
	}
}

func TestAuthorizeKeepsItsRouteHeadersWhenItSharesAnIdentity(t *testing.T) {
	c := fronttest.Limited(t, 5)
	cfg := config(c)
	cfg.Identity = identity(t, IdentityConfig(gate.IdentityConfig{}.WithDefaults()))
	NewLimiter(cfg)
	fronttest.Do(NewAPI(cfg), fronttest.From("10.0.0.1:1", "GET", gate.AuthorizePath, "X-Original-Method: POST", "X-Original-URI: /login"))
	if len(c.Asked) != 1 || c.Asked[0].Route != "POST /login" {
		t.Errorf("asked %+v, want the route POST /login", c.Asked)
	}
}

func TestAnUnseenOutcomeIsNotASuccess(t *testing.T) {
	rpc := func(contentType, field, value string) func(http.ResponseWriter) {
		return func(w http.ResponseWriter) {
			w.Header().Set("Content-Type", contentType)
			io.WriteString(w, "a message")
			w.Header().Set(field, value)
		}
	}
	hijack := func(w http.ResponseWriter) { http.NewResponseController(w).Hijack() }
	for name, test := range map[string]struct {
		respond  func(http.ResponseWriter)
		refunded bool
	}{
		"a status":                 {responseStarts["WriteHeader"], true},
		"a body":                   {responseStarts["Write"], true},
		"a flush":                  {responseStarts["Flush"], true},
		"nothing":                  {responseStarts["nothing"], false},
		"only early hints":         {headerChanges["early hints"], false},
		"a panic":                  {responseStarts["panic"], false},
		"a panic after the status": {func(w http.ResponseWriter) { w.WriteHeader(200); panic("bug") }, false},
		"a hijack":                 {hijack, false},
		"a status after a hijack":  {func(w http.ResponseWriter) { hijack(w); w.WriteHeader(200) }, false},
		"a successful gRPC call":   {rpc("application/grpc", http.TrailerPrefix+"grpc-status", "0"), true},
		"a failed gRPC call":       {rpc("application/grpc+proto", "Grpc-Status", "16"), false},
		"a gRPC-Web call":          {rpc("application/grpc-web", "Other", "0"), false},
		"a streaming Connect call": {rpc("application/connect+json", "Other", "0"), false},
	} {
		succeeded := func(status int) bool { return status < 400 }
		handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { test.respond(w) })
		limiter := Middleware(Config{Checker: fronttest.Limited(t, 1), RefundIf: succeeded})
		recovering(limiter(handler)).ServeHTTP(&capable{fronttest.Nowhere{Headers: http.Header{}}}, fronttest.From("192.0.2.1:1", "POST", "/"))
		next := fronttest.Do(limiter(fronttest.Responds(204)), fronttest.From("192.0.2.1:1", "POST", "/"))
		if refunded := next.Code == 204; refunded != test.refunded {
			t.Errorf("%s: refunded is %v, want %v", name, refunded, test.refunded)
		}
	}
}
