package limiter

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestMain(m *testing.M) { os.Exit(leakcheck.Run(m)) }

func ok() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
}

func userOf(r *http.Request) string { return r.URL.Query().Get("user") }

// send makes a request from 192.0.2.1. Headers are pairs of a name and a value.
func send(h http.Handler, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// passed returns how many of ten requests are not denied.
func passed(h http.Handler, target string, headers ...string) (n int) {
	for range 10 {
		if send(h, target, headers...).Code != http.StatusTooManyRequests {
			n++
		}
	}
	return n
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestEachMiddlewareAppliesOnlyItsOwnLimit(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(rules.MustNew(rules.Tier("default", rules.PerHour("from-the-rules", 1)))))
		perUser := rl.Limit("user", 2, time.Hour, By(userOf))
		h := rl.Limit("ip", 25, time.Hour)(perUser(ok()))

		expect(t, "remaining after one request", send(h, "/?user=ann").Header().Get("RateLimit-Remaining"), "1")
		expect(t, "ann", passed(h, "/?user=ann"), 1)
		expect(t, "bob", passed(h, "/?user=bob"), 2)
		expect(t, "the 22nd request", send(h, "/?user=cy").Code, http.StatusOK)
		expect(t, "di", passed(h, "/?user=di"), 2)
		expect(t, "after 25 requests", passed(h, "/?user=ed"), 0)
		expect(t, "the rules", passed(rl.RulesHandler(ok()), "/"), 1)
	})
}

func TestAClientCannotChooseItsAddress(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		direct := rl.Limit("direct", 3, time.Hour)(ok())
		proxied := rl.Limit("proxied", 3, time.Hour, TrustedProxies("192.0.2.0/24"))(ok())
		for i, want := range []int{3, 0} {
			address := fmt.Sprint("198.51.100.", i)
			expect(t, "without a trusted proxy", passed(direct, "/", "X-Forwarded-For", address, "X-API-Key", address), want)
			expect(t, "behind a trusted proxy", passed(proxied, "/", "X-Forwarded-For", address), 3)
			expect(t, "with a forged first hop", passed(proxied, "/", "X-Forwarded-For", "203.0.113.1, "+address), 0)
		}
	})
}

func TestAPreflightIsLimitedOnlyPerSecond(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		h := New(newChecker(nil)).Limit("ip", 1, time.Hour)(ok())
		for range 2 {
			got := call(h, elsewhere, http.MethodOptions, "/", "", "Origin", "https://a.example", "Access-Control-Request-Method", "GET", "Via", "1.1 a")
			expect(t, "the status", got.Code, http.StatusOK)
			expect(t, "the limit", got.Header().Get("X-RateLimit-Limit"), "100")
		}
	})
}

func TestEverySpellingOfAPathParameterHasOneKey(t *testing.T) {
	for _, test := range []struct{ target, fromRouter, want string }{
		{"/users/%61nn", "%61nn", "ann"}, // as in chi
		{"/users/%61nn", "ann", "ann"},   // as in ServeMux
		{"/users/%2561nn", "%61nn", "%61nn"},
		{"/%75sers/%2561nn", "%61nn", "%61nn"},
		{"/%75sers/%2561nn", "%2561nn", "%61nn"},
	} {
		r := httptest.NewRequest(http.MethodGet, test.target, nil)
		r.SetPathValue("id", test.fromRouter)
		expect(t, test.target, decodedPathValue(r, "id"), test.want)
	}
}

func TestOptions(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		isHealth := func(r *http.Request) bool { return r.URL.Path == "/healthz" }
		isAdmin := func(r *http.Request) bool { return userOf(r) == "admin" }
		for name, test := range map[string]struct {
			options []Option
			targets []string
			want    string // how many of ten requests pass, for each target in turn
		}{
			"a key":           {[]Option{By(userOf)}, []string{"/?user=a", "/?user=b", "/?user=a"}, "[4 4 0]"},
			"no key":          {[]Option{By(userOf)}, []string{"/a", "/b", "/?user=a"}, "[4 0 4]"},
			"a long key":      {[]Option{By(userOf)}, []string{"/?user=" + strings.Repeat("a", 999), "/?user=a"}, "[4 4]"},
			"a path":          {[]Option{ByPath("id")}, []string{"/users/1", "/users/2", "/users/1"}, "[4 4 0]"},
			"a header":        {[]Option{ByHeader("x-api-key")}, []string{"/", "/"}, "[4 0]"},
			"skipping":        {[]Option{Skip(isHealth), Skip(isAdmin)}, []string{"/healthz", "/", "/?user=admin"}, "[10 4 10]"},
			"a cost":          {[]Option{Cost(func(*http.Request) int64 { return 2 })}, []string{"/"}, "[2]"},
			"an estimate":     {[]Option{Estimate(1)}, []string{"/spend"}, "[2]"},
			"refunds":         {[]Option{RefundIf(func(status int) bool { return status < 400 })}, []string{"/", "/fail", "/"}, "[10 4 0]"},
			"a larger bucket": {[]Option{Algorithm(limit.TokenBucket), Burst(7)}, []string{"/"}, "[7]"},
		} {
			limited := New(newChecker(nil)).Limit("test", 4, time.Hour, test.options...)
			mux := http.NewServeMux()
			mux.Handle("/", limited(ok()))
			mux.Handle("/users/{id}", limited(ok()))
			mux.Handle("/fail", limited(http.NotFoundHandler()))
			mux.Handle("/spend", limited(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ReportCost(r.Context(), 2) })))
			var got []int
			for _, target := range test.targets {
				got = append(got, passed(mux, target, "X-Api-Key", "key"))
			}
			expect(t, name, fmt.Sprint(got), test.want)
		}
	})
}

func TestOptionsOfOneLimitDoNotChangeAnother(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		never := func(*http.Request) bool { return false }
		always := func(*http.Request) bool { return true }
		slowDown := func(w http.ResponseWriter, _ *http.Request, _ *limit.Verdict) { fmt.Fprint(w, "slow down") }
		rl := New(newChecker(nil), Skip(never), Denied(slowDown))
		skipped := rl.Limit("skipped", 1, time.Hour, Skip(always))(ok())
		limited := rl.Limit("limited", 1, time.Hour)(ok())
		expect(t, "skipped", passed(skipped, "/"), 10)
		expect(t, "limited", passed(limited, "/"), 1)
		expect(t, "the denial", send(limited, "/").Body.String(), "slow down")
	})
}

func TestAtOnce(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		var h http.Handler
		depth := 0
		h = New(newChecker(nil)).Limit("exports", 3, AtOnce)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			depth++
			send(h, "/")
		}))
		send(h, "/")
		send(h, "/")
		expect(t, "requests that ran, in two rounds", depth, 6)
	})
}

func TestFailingOpen(t *testing.T) {
	checker := ringlimittest.New(nil)
	checker.Fail(os.ErrDeadlineExceeded)
	rl := New(checker)
	expect(t, "failing open", send(rl.Limit("a", 1, time.Hour, OnFailure(limit.FailAllow))(ok()), "/").Code, http.StatusOK)
	if code := send(rl.Limit("b", 1, time.Hour)(ok()), "/").Code; code < http.StatusInternalServerError {
		t.Errorf("by default, the status is %d", code)
	}
}

func TestAllowSharesTheCounterOfTheMiddleware(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		v, err := rl.Policy("sms", 2, time.Hour).Allow(t.Context(), "ann")
		if err != nil || !v.Allowed {
			t.Fatal(v, err)
		}
		expect(t, "requests", passed(rl.Limit("sms", 2, time.Hour, By(userOf))(ok()), "/?user=ann"), 1)
		v, err = rl.Policy("sms", 2, time.Hour).Allow(t.Context(), "ann")
		if err != nil || v.Allowed || v.RetryAfter <= 0 {
			t.Error(v, err)
		}
		v, err = rl.Policy("sms", 600, time.Minute).Allow(t.Context(), "bob")
		if err != nil || !v.Allowed {
			t.Errorf("a client whose plan has another period gets %+v, %v", v, err)
		}
		if _, err := rl.Policy("sms", 2, AtOnce).Allow(t.Context(), "ann"); err == nil {
			t.Error("Allow has taken a slot that nobody can give back")
		}
	})
}

// During a deploy, old and new replicas take turns on one counter with different numbers.
func TestLawChangingTheNumberKeepsTheUsage(t *testing.T) {
	algorithms := []limit.Algorithm{limit.SlidingWindowCounter, limit.SlidingWindowLog, limit.FixedWindow, limit.TokenBucket}
	rapid.Check(t, func(t *rapid.T) {
		rl := New(ringlimittest.New(nil), Algorithm(rapid.SampledFrom(algorithms).Draw(t, "algorithm")))
		releases := rapid.SliceOfN(rapid.Int64Range(1, 20), 2, 2).Draw(t, "limits")
		used := int64(0)
		for _, n := range rapid.SliceOfN(rapid.SampledFrom(releases), 1, 50).Draw(t, "requests") {
			v, err := rl.Policy("api", n, time.Hour).Allow(t.Context(), "ann")
			if err != nil || v.Allowed != (used < n) {
				t.Fatalf("with %d of %d used: %+v, %v", used, n, v, err)
			}
			if v.Allowed {
				used++
			}
		}
	})
}

func TestAnInvalidLimitPanicsAtOnce(t *testing.T) {
	rl := New(ringlimittest.New(nil))
	for want, declare := range map[string]func(){
		"name":          func() { rl.Limit("", 1, time.Hour) },
		"limit.limit":   func() { rl.Limit("a", -1, time.Hour) },
		"window":        func() { rl.Limit("a", 1, 60) },
		"not a network": func() { rl.Limit("a", 1, time.Hour, TrustedProxies("lb")) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("the panic %q does not mention %q", got, want)
				}
			}()
			declare()
		}()
	}
}
