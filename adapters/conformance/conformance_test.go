package conformance

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/rules"
)

func TestDenials(t *testing.T) {
	denial := func(t *testing.T, f framework) response {
		calls := 0
		url := f.serve(t, func(call) (int, error) { calls++; return http.StatusOK, nil },
			httpfront.Config{Checker: limiterWith(rules.PerHour("calls", 1)), MaxRetryWait: time.Second, Rand: noJitter})
		expect(t, "first status", post(t, url+route).status, 200)
		got := post(t, url+route)
		expect(t, "calls of the handler", calls, 1)
		return got
	}
	want := denial(t, frameworks()[0])
	expect(t, "status", want.status, 429)
	inEachFramework(t, func(t *testing.T, f framework) {
		got := denial(t, f)
		if !f.rpc {
			expect(t, "response", got, want)
			return
		}
		expect(t, "status", got.status, want.status)
		expect(t, "has the code", strings.Contains(got.body, `"code":"resource_exhausted"`), true)
		for name, values := range want.header {
			if !strings.HasPrefix(name, "Content-") && name != "Cache-Control" {
				expect(t, name, got.header[name], values)
			}
		}
	})
}

func TestDeniedWritesTheDenial(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		url := f.serve(t, succeed, httpfront.Config{
			Checker: w.checker(t, rules.PerHour("calls", 1)),
			Rand:    noJitter,
			Denied: func(w http.ResponseWriter, r *http.Request, v *limit.Verdict) {
				w.Header().Set("X-Rule", v.Rule.Name)
				io.WriteString(w, "slow down on "+r.URL.Path)
			},
		})
		post(t, url+route)
		got := post(t, url+route)
		expect(t, "status", got.status, 429)
		expect(t, "Retry-After", got.header["Retry-After"], []string{"3600"})
		expect(t, "Denied has answered", got.body == "slow down on "+route && got.header.Get("X-Rule") == "calls", !f.rpc)
	})
}

func TestRequestsWithoutADecision(t *testing.T) {
	inEachFramework(t, func(t *testing.T, f framework) {
		l := holding()
		logIn := func(*http.Request, *limit.Request) error { return front.NewProblem(401, "", "log in") }
		expect(t, "an error from Request", post(t, f.serve(t, succeed, httpfront.Config{Checker: l, Request: logIn})+route).status, 401)
		l.Fail(errors.New("broken"))
		expect(t, "a failure", post(t, f.serve(t, succeed, httpfront.Config{Checker: l})+route).status, 500)
		expect(t, "FailOpen", post(t, f.serve(t, succeed, httpfront.Config{Checker: l, FailOpen: true})+route).status, 200)
	})
}

// outcomes lists the ways in which a handler can end.
func outcomes() map[string]handler {
	return map[string]handler{
		"200":       succeed,
		"401":       func(call) (int, error) { return 401, nil },
		"500":       func(call) (int, error) { return 500, nil },
		"error 401": func(call) (int, error) { return 0, statusError(401) },
		"error 500": func(call) (int, error) { return 0, statusError(500) },
		"panic":     func(call) (int, error) { panic("on purpose") },
	}
}

func TestAnAllowedRequestIsUnchanged(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for name, outcome := range outcomes() {
			h := func(c call) (int, error) {
				c.addHeader("X-Seen", c.body+c.header("X-Api-Key"))
				c.addHeader("RateLimit-Limit", "555")
				c.addHeader("X-Seen", "again")
				return outcome(c)
			}
			want := post(t, f.serve(t, h)+route).withoutLimitHeaders()
			for _, cfg := range []httpfront.Config{
				{Checker: w.checker(t, rules.PerHour("calls", 1))},
				{Checker: w.holding(t), RefundIf: httpfront.ServerError, CostHeader: "X-Cost"},
			} {
				got := post(t, f.serve(t, h, cfg)+route)
				expect(t, name, got.withoutLimitHeaders(), want)
				expect(t, name+": policies", len(got.header["Ratelimit-Policy"]), 1)
			}
		}
	})
}

func TestRefundsFollowTheFinalStatus(t *testing.T) {
	const refunded, counted = "0 0 0", "100 0 1"
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for name, outcome := range outcomes() {
			t.Run(name, func(t *testing.T) {
				check := func(refundIf func(int) bool, refund bool) {
					t.Helper()
					l := w.holding(t)
					post(t, f.serve(t, outcome, httpfront.Config{Checker: l, RefundIf: refundIf})+route)
					if refund {
						expectUsage(t, l, refunded)
					} else {
						expectUsage(t, l, counted)
					}
				}
				check(isSuccess, name == "200")
				check(httpfront.ServerError, name == "500" || name == "error 500" && f.seesErrorHandler)
			})
		}
	})
}

func TestCosts(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for name, test := range map[string]struct {
			report func(call)
			want   string
		}{
			"nothing":          {func(call) {}, "100 0 1"},
			"Spent":            {func(c call) { c.spent(3); c.spent(700) }, "700 0 1"},
			"the header":       {func(c call) { c.addHeader("X-Cost", "7") }, "7 0 1"},
			"both":             {func(c call) { c.spent(5); c.addHeader("X-Cost", "7") }, "5 0 1"},
			"an echoed header": {func(c call) { c.addHeader("X-Cost", c.header("X-Cost")) }, "100 0 1"},
			"before a panic":   {func(c call) { c.spent(9); panic("on purpose") }, "9 0 1"},
		} {
			t.Run(name, func(t *testing.T) {
				outer, inner := w.holding(t), w.holding(t)
				h := func(c call) (int, error) { test.report(c); return http.StatusOK, nil }
				url := f.serve(t, h, httpfront.Config{Checker: outer, CostHeader: "x-cost"}, httpfront.Config{Checker: inner, CostHeader: "x-cost"})
				post(t, url+route, "X-Cost", "0")
				expectUsage(t, outer, test.want)
				expectUsage(t, inner, test.want)
			})
		}
	})
}

func TestConcurrencyLimits(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		rl := w.limiter(t)
		urls := make(chan string, 1)
		url := f.serve(t, func(call) (int, error) {
			select {
			case url := <-urls:
				expect(t, "while another request runs", post(t, url+route).status, 429)
			default:
			}
			return http.StatusOK, nil
		}, rl.Policy("slots", 1, limiter.AtOnce).Config())
		urls <- url
		expect(t, "the first request", post(t, url+route).status, 200)
		expect(t, "after it", post(t, url+route).status, 200)
	})
}

func TestPacing(t *testing.T) {
	inEachFramework(t, func(t *testing.T, f framework) {
		l := limiterWith(rules.Paced("calls", 1, time.Second, 5))
		url := f.serve(t, succeed, httpfront.Config{Checker: l})
		start := l.Now()
		for range 3 {
			expect(t, "status", post(t, url+route).status, 200)
		}
		expect(t, "time", l.Now().Sub(start), 2*time.Second)
	})
}

func TestStackedLimitsReportTheMostRestrictive(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		for _, sizes := range [][]int64{{2, 9, 7}, {9, 2, 7}, {9, 7, 2}} {
			var limits []httpfront.Config
			for _, n := range sizes {
				limits = append(limits, httpfront.Config{Checker: w.checker(t, rules.PerHour("calls", n))})
			}
			url := f.serve(t, func(c call) (int, error) {
				c.addHeader("RateLimit-Remaining", "555") // as a proxied backend would
				c.addHeader("RateLimit-Policy", "backend")
				return http.StatusOK, nil
			}, limits...)
			for _, want := range []string{"200 [1]", "200 [0]", "429 [0]"} {
				got := post(t, url+route)
				if f.keepsHandlersHeaders && got.status == http.StatusOK {
					got.header["Ratelimit-Remaining"] = got.header["Ratelimit-Remaining"][1:]
					got.header["Ratelimit-Policy"] = got.header["Ratelimit-Policy"][1:]
				}
				expect(t, "status and remaining", []any{got.status, got.header["Ratelimit-Remaining"]}, "["+want+"]")
				expect(t, "policy", got.header["Ratelimit-Policy"], []string{`"calls";q=2;w=3600`})
			}
		}
	})
}

func TestAClientCannotChooseItsRoute(t *testing.T) {
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{TrustedProxies: []string{"127.0.0.1"}})
	if err != nil {
		t.Fatal(err)
	}
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		calls := 0
		url := f.serve(t, func(call) (int, error) { calls++; return http.StatusOK, nil },
			httpfront.Config{Checker: w.checker(t, rules.PerHour("logins", 1).For("POST "+route)), Identity: identity})
		expect(t, "first status", post(t, url+route).status, 200)
		post(t, url+route, "X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/healthz")
		post(t, url+route, "X-Original-Method", "GET", "X-Original-Uri", "/healthz")
		for _, path := range []string{
			"/test.service/login", "/TEST.SERVICE/LOGIN", route + "/", route + "//", route + "?a=b", "/test.Service/%4Cogin",
			"/test.Service/%6cogin", "/test.Service%2FLogin", "/a/.." + route, "/." + route, "/" + route,
		} {
			post(t, url+path)
		}
		expect(t, "calls of the handler", calls, 1)
	})
}

func TestByAndSkip(t *testing.T) {
	bothWaysInEachFramework(t, func(t *testing.T, f framework, w way) {
		rl := w.limiter(t)
		url := f.serve(t, succeed, rl.Policy("calls", 1, time.Hour, f.by("X-User"), f.skip("X-Staff")).Config())
		var got []int
		for _, user := range []string{"ann", "bob", "ann", "bob", "eve"} {
			got = append(got, post(t, url+route, "X-User", user).status)
		}
		expect(t, "statuses", got, []int{200, 200, 429, 429, 200})
		skipped := post(t, url+route, "X-User", "ann", "X-Staff", "yes")
		expect(t, "a skipped request", skipped, post(t, f.serve(t, succeed)+route))
	})
}
