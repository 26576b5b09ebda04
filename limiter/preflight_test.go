package limiter

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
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
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		via := []string{"Via", "1.1 proxy"}
		for name, test := range map[string]struct {
			options    []Option
			target     string
			headers    []string
			preflights int // that pass
			requests   int // that pass afterward
		}{
			"a limit per address":            {nil, "/", nil, 50, 2},
			"an anonymous client":            {[]Option{By(userOf)}, "/", nil, 50, 2},
			"an anonymous client of a proxy": {[]Option{By(userOf)}, "/", via, 50, 2},
			"a key in the URL":               {[]Option{By(userOf)}, "/?user=ann", nil, 2, 2},
			"a key in the URL, and a proxy":  {[]Option{By(userOf)}, "/?user=ann", via, 2, 2},
			"a forgery with a session":       {[]Option{By(userOf)}, "/?user=ann", []string{"Cookie", "s=1"}, 2, 0},
			"a forgery with a password":      {[]Option{By(userOf)}, "/", []string{"Authorization", "Basic x"}, 2, 0},
			"a forgery with an API key":      {[]Option{ByHeader("X-Key")}, "/", []string{"X-Key", "ann"}, 2, 0},
		} {
			h := New(newChecker(nil)).Limit("hourly", 2, time.Hour, test.options...)(ok())
			expect(t, name+": preflights", preflightsPassed(h, test.target, test.headers...), test.preflights)
			expect(t, name+": requests", passed(h, test.target, test.headers...), test.requests)
		}
	})
}

func TestAPreflightDoesNotCostTheEstimate(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		tokens := New(newChecker(nil)).Limit("tokens", 1000, time.Hour, By(userOf), Estimate(1000))
		expect(t, "preflights", preflightsPassed(tokens(ok()), "/?user=ann"), 50)

		model := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ReportCost(r.Context(), 5000) })
		expect(t, "forged preflights that do work", preflightsPassed(tokens(model), "/?user=ann"), 1)
	})
}

// preflightFrom returns a request with the headers of a preflight from the address 192.0.2.host.
func preflightFrom(host int, target string, body io.Reader) *http.Request {
	r := httptest.NewRequest(http.MethodOptions, target, body)
	r.RemoteAddr = fmt.Sprintf("192.0.2.%d:4000", host)
	r.Header.Set("Origin", "https://app.example")
	r.Header.Set("Access-Control-Request-Method", "POST")
	return r
}

func isAllowed(h http.Handler, r *http.Request) bool {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code == http.StatusOK
}

func TestPreflightsForAKeyAreBoundedFromManyAddresses(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		h := New(newChecker(nil)).Limit("login", 5, time.Hour, By(userOf))(ok())
		for _, target := range []string{"/?user=ann", "/?user=ip:192.0.2.250", "/?user=198.51.100.1"} {
			allowed := 0
			for host := range 100 {
				if isAllowed(h, preflightFrom(host, target, nil)) {
					allowed++
				}
			}
			expect(t, target+": preflights", allowed, 5)
			expect(t, target+": requests", passed(h, target), 5)
		}
	})
}

func TestPreflightsTakeASlot(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		atOnce := New(newChecker(nil)).Limit("jobs", 1, AtOnce, By(userOf))
		const target = "/?user=ann"
		var preflightAllowed bool
		var requestsPassed int
		busy := atOnce(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			preflightAllowed = isAllowed(atOnce(ok()), preflightFrom(2, target, nil))
			requestsPassed = passed(atOnce(ok()), target)
		}))
		expect(t, "the first preflight", isAllowed(busy, preflightFrom(1, target, nil)), true)
		expect(t, "a preflight meanwhile", preflightAllowed, false)
		expect(t, "requests meanwhile", requestsPassed, 0)
		expect(t, "requests afterward", passed(atOnce(ok()), target), 10)
	})
}

func TestADeniedPreflightRefundsNoQuota(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		outer := rl.Limit("outer", 3, time.Hour, By(userOf))
		inner := rl.Limit("inner", 1, time.Hour, By(userOf))
		const target = "/?user=ann"
		expect(t, "requests", passed(outer(ok()), target), 3)
		expect(t, "preflights through both limits", preflightsPassed(outer(inner(ok())), target), 1)
		expect(t, "requests afterward", passed(outer(ok()), target), 0)
		expect(t, "preflights that the outer limit has left", isAllowed(outer(ok()), preflightFrom(2, target, nil)), true)
	})
}

func TestARequestWithABodyIsNotAPreflight(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		for name, test := range map[string]struct {
			proto    int
			length   int64
			requests int    // that pass afterward
			body     string // that the handler reads
		}{
			"Content-Length":         {1, 5, 1, "guess"},
			"chunked":                {1, -1, 1, "guess"},
			"HTTP/2, unknown length": {2, -1, 2, ""},
			"HTTP/2, known length":   {2, 5, 1, "guess"},
			"HTTP/3, known length":   {3, 5, 1, "guess"},
			"HTTP/3, unknown length": {3, -1, 2, ""},
		} {
			hourly := New(newChecker(nil)).Limit("hourly", 2, time.Hour, By(userOf))
			var body []byte
			read := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { body, _ = io.ReadAll(r.Body) })
			r := preflightFrom(1, "/?user=ann", strings.NewReader("guess"))
			r.ProtoMajor = test.proto
			r.ContentLength = test.length
			expect(t, name+": allowed", isAllowed(hourly(read), r), true)
			expect(t, name+": the body", string(body), test.body)
			expect(t, name+": requests", passed(hourly(ok()), "/?user=ann"), test.requests)
		}
	})
}

func TestACopyOfAPreflightHasNoBodyEither(t *testing.T) {
	l := httpfront.NewLimiter(New(ringlimittest.New(nil)).Policy("hourly", 2, time.Hour, By(userOf)).Config())
	body, client := io.Pipe()
	r := preflightFrom(1, "/?user=ann", body)
	r.ProtoMajor = 2
	expect(t, "the error", l.Begin(httptest.NewRecorder(), r.WithContext(t.Context()), "/").Err(), nil)
	client.Close()
	_, err := r.Body.Read(make([]byte, 1))
	expect(t, "reading the original", err, io.ErrClosedPipe)
}
