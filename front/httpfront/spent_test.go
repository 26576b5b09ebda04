package httpfront_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// holding returns a limiter with tokens that are estimated, one slot, and calls that are charged at once.
func holding() *ringlimittest.Limiter {
	tokens := rules.PerHour("tokens", 1000)
	tokens.Estimate = 100
	return ringlimittest.New(rules.MustNew(rules.Tier("default", tokens, rules.AtOnce("slots", 1), rules.PerHour("calls", 10))))
}

// used says what the key k has taken of the tokens, slots and calls.
func used(l *ringlimittest.Limiter) string {
	v, _ := l.Check(context.Background(), limit.Request{Key: "k", Peek: true})
	of := map[string]int64{}
	for _, l := range v.Limits() {
		of[l.Rule.Name] = l.Limit - l.Remaining
	}
	return fmt.Sprint(of["tokens"], of["slots"], of["calls"])
}

func ofK() *http.Request {
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("X-Api-Key", "k")
	return r
}

func TestWhatARequestCosts(t *testing.T) {
	type (
		W = http.ResponseWriter
		R = *http.Request
	)
	for name, test := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"nothing said":      {func(W, R) {}, "100 0 1"},
		"the last Spent":    {func(w W, r R) { httpfront.Spent(r, 3); httpfront.Spent(r, 700); httpfront.Spent(r, -1) }, "700 0 1"},
		"Spent, and header": {func(w W, r R) { httpfront.Spent(r, 0); w.Header().Set("X-Cost", "7") }, "0 0 1"},
		"header":            {func(w W, r R) { w.Header().Set("X-Cost", "7") }, "7 0 1"},
		"header, trailer":   {func(w W, r R) { w.Header().Set("X-Cost", "7"); w.Header().Set(http.TrailerPrefix+"x-cost", "8") }, "8 0 1"},
		"no number":         {func(w W, r R) { w.Header().Set("X-Cost", "-7") }, "100 0 1"},
		"an echo":           {func(w W, r R) { w.Header()["X-Cost"] = r.Header["X-Cost"] }, "100 0 1"},
		"a panic":           {func(W, R) { panic(http.ErrAbortHandler) }, "100 0 1"},
		"Spent, and panic":  {func(w W, r R) { httpfront.Spent(r, 5); panic("bug") }, "5 0 1"},
		"a failure":         {func(w W, r R) { w.WriteHeader(502) }, "0 0 0"},
		"a costly failure":  {func(w W, r R) { httpfront.Spent(r, 5); w.WriteHeader(502) }, "5 0 0"},
	} {
		l, w, r := holding(), httptest.NewRecorder(), ofK()
		r.Header.Set("X-Cost", "0")
		w.Header().Set("X-Cost", "0") // as by a middleware further out that echoes
		limiter := httpfront.NewLimiter(httpfront.Config{Checker: l, CostHeader: "x-cost", RefundIf: httpfront.ServerError})
		func() {
			defer func() { _ = recover() }()
			limiter.Serve(w, r, http.HandlerFunc(func(w W, r R) {
				if got := used(l); got != "100 1 1" {
					t.Errorf("%s: %s are used meanwhile", name, got)
				}
				test.handler(w, r)
			}))
		}()
		if got := used(l); got != test.want {
			t.Errorf("%s: %s are used, want %s", name, got, test.want)
		}
	}
}

func TestSpentReachesEveryMiddleware(t *testing.T) {
	outer, inner := holding(), holding()
	outer.Middleware(inner.Middleware(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { httpfront.Spent(r, 9) }))).ServeHTTP(httptest.NewRecorder(), ofK())
	if used(outer) != "9 0 1" || used(inner) != "9 0 1" {
		t.Errorf("%s and %s are used", used(outer), used(inner))
	}
}

func TestAdmitHoldsNothing(t *testing.T) {
	l := holding()
	if err := gate.ForMiddleware(gate.Config{Checker: l}).AdmitHeaders(http.Header{}, ofK()); err != nil || used(l) != "1 0 1" {
		t.Errorf("%s are used, %v", used(l), err)
	}
}

func TestWhoGivesUpInAQueueHoldsNothing(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.AtOnce("slots", 1), rules.Paced("pace", 1, time.Second, 10))))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 { // the second has to wait
		l.Middleware(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), ofK().WithContext(ctx))
	}
	if got := used(l); got != "0 0 0" {
		t.Errorf("%s are used", got)
	}
}

// proxied returns the address of a limited reverse proxy, and a channel that tells when a request has ended there.
func proxied(t *testing.T, l *ringlimittest.Limiter, backend http.HandlerFunc) (string, chan struct{}) {
	back, ended := httptest.NewServer(backend), make(chan struct{}, 1)
	to, _ := url.Parse(back.URL)
	limited := httpfront.Middleware(httpfront.Config{Checker: l, CostHeader: "X-Cost", RefundIf: httpfront.ServerError})(httputil.NewSingleHostReverseProxy(to))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() { ended <- struct{}{} }()
		limited.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { proxy.Close(); back.Close() })
	return proxy.Listener.Addr().String(), ended
}

// begin sends a request, and reads the header of its response.
func begin(t *testing.T, address, headers string) (net.Conn, *http.Response) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: h\r\nX-Api-Key: k\r\n%s\r\n", headers)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	return conn, response
}

func TestTrailersOfABackend(t *testing.T) {
	for _, announced := range []bool{true, false} {
		l := holding()
		address, ended := proxied(t, l, func(w http.ResponseWriter, _ *http.Request) {
			if announced {
				w.Header().Set("Trailer", "X-Cost")
			}
			_ = http.NewResponseController(w).Flush()
			w.Header().Set(http.TrailerPrefix+"X-Cost", "42")
		})
		begin(t, address, "")
		if <-ended; used(l) != "42 0 1" {
			t.Errorf("announced is %v: %s are used", announced, used(l))
		}
	}
}

func TestAnUpgradedConnectionKeepsItsSlot(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: echo\r\n"
	l := holding()
	address, ended := proxied(t, l, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"\r\n")
		_, _ = io.Copy(conn, conn)
	})
	conn, response := begin(t, address, upgrade)
	if response.StatusCode != 101 || used(l) != "100 1 1" {
		t.Errorf("status %d, and %s are used", response.StatusCode, used(l))
	}
	conn.Close()
	if <-ended; used(l) != "100 0 1" {
		t.Errorf("%s are used afterwards", used(l))
	}
}

func TestARequestTakesNoTurnAfterItsDeadline(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Paced("pace", 1, time.Hour, 10))))
	began := l.Now()
	hurried, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var got []int
	for _, ctx := range []context.Context{hurried, hurried, t.Context()} {
		w := httptest.NewRecorder()
		l.Middleware(http.NotFoundHandler()).ServeHTTP(w, ofK().WithContext(ctx))
		got = append(got, w.Code)
	}
	if waited := l.Now().Sub(began); fmt.Sprint(got) != "[404 429 404]" || waited != time.Hour {
		t.Errorf("%v after %v, want only the second denied, and its turn left to the third", got, waited)
	}
}
