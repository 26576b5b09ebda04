package limiter

import (
	"context"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

const addressKey = "ip:192.0.2.1"

// used returns the usage of a limit in code with the default algorithm and a window of an hour.
func used(c front.Checker, name, key string) int64 {
	l := limit.CallerLimit{Name: name, Algorithm: limit.SlidingWindowCounter, Limit: 1000, Window: time.Hour}
	v, _ := c.Check(context.Background(), limit.Request{Key: key, Limit: &l, Peek: true})
	return v.Limit - v.Remaining
}

func always(int) bool { return true }

func isDenial(status int) bool { return status == http.StatusTooManyRequests }

// A layer keeps the charge of a denied request unless it has the key of the layer that denies.
func TestLawNestedLimitsRefundTheSameKeyOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type layer struct {
			name, key   string
			limit, used int64
			refundsAll  bool
		}
		c := ringlimittest.New(nil)
		rl := New(c)
		layers := []*layer{{name: "outer"}, {name: "middle"}, {name: "inner"}}
		h := ok()
		for i := len(layers) - 1; i >= 0; i-- {
			l := layers[i]
			l.key = rapid.SampledFrom([]string{"ann", "acme", addressKey}).Draw(t, "key")
			l.limit = rapid.Int64Range(1, 8).Draw(t, "limit")
			l.refundsAll = rapid.Bool().Draw(t, "RefundIf")
			var options []Option
			if l.key != addressKey {
				options = append(options, By(func(*http.Request) string { return l.key }))
			}
			if l.refundsAll {
				options = append(options, RefundIf(isDenial))
			}
			h = rl.Limit(l.name, l.limit, time.Hour, options...)(h)
		}
		for range 12 {
			denier := 0
			for denier < len(layers) && layers[denier].used < layers[denier].limit {
				denier++
			}
			served := denier == len(layers)
			for _, l := range layers[:denier] {
				if served || !l.refundsAll && l.key != layers[denier].key {
					l.used++
				}
			}
			w := send(h, "/")
			if (w.Code == http.StatusOK) != served || !served && w.Header().Get("RateLimit-Remaining") != "0" {
				t.Fatalf("got status %d and %v, want served = %v", w.Code, w.Header(), served)
			}
		}
		for _, l := range layers {
			if got := used(c, l.name, l.key); got != l.used {
				t.Fatalf("%s has used %d, want %d", l.name, got, l.used)
			}
		}
	})
}

func TestWhatAnInnerDenialRefunds(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		cacheable := Denied(func(w http.ResponseWriter, _ *http.Request, _ *limit.Verdict) {
			w.Header().Set("Cache-Control", "max-age=1")
		})
		byUser := By(userOf)
		for name, test := range map[string]struct {
			outer, inner []Option
			target, key  string
			want         int64 // after 10 requests, of which the inner limit allows 2
		}{
			"two limits per address":         {nil, nil, "/", addressKey, 2},
			"two limits per user":            {[]Option{byUser}, []Option{byUser}, "/?user=ann", "ann", 2},
			"two limits for anonymous users": {[]Option{byUser}, []Option{byUser}, "/", addressKey, 2},
			"an address and a user":          {nil, []Option{byUser}, "/?user=ann", addressKey, 10},
			"an address and a failed login":  {nil, []Option{byUser}, "/", addressKey, 10},
			"a custom denial":                {nil, []Option{cacheable}, "/", addressKey, 2},
			"RefundIf as well":               {[]Option{RefundIf(always)}, nil, "/", addressKey, 0},
		} {
			c := newChecker(nil)
			rl := New(c)
			inner := rl.Limit("inner", 2, time.Hour, test.inner...)(ok())
			h := rl.Limit("outer", 100, time.Hour, test.outer...)(http.TimeoutHandler(inner, time.Hour, ""))
			expect(t, name+": served", passed(h, test.target), 2)
			expect(t, name+": used", used(c, "outer", test.key), test.want)
		}
	})
}

// After a failed login, a limit per user falls back to the address, which is also the key of the outer limit.
func TestFailedLoginsStayCounted(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		closedAddress := rules.PerHour("closed", 0)
		closedAddress.By = []string{"ip"}
		closed := New(newChecker(rules.MustNew(rules.Tier("default", closedAddress))))
		nameUser := func(r *http.Request, q *limit.Request) error {
			q.Key = userOf(r)
			return nil
		}
		byRules := closed.Rules()
		byRules.Request = nameUser
		withKeySetting := byRules
		withKeySetting.Identity = closed.Policy("unused", 1, time.Hour).Config().Identity

		for name, inner := range map[string]httpfront.Config{
			"a limit in code":   closed.Policy("user", 0, time.Hour, By(userOf)).Config(),
			"a rule by address": byRules,
			"a key setting":     withKeySetting,
		} {
			perUser := httpfront.Middleware(inner)(ok())
			send(perUser, "/?user=ann")

			c := newChecker(rules.MustNew(rules.Tier("default", rules.PerHour("quota", 100))))
			rl := New(c)
			passed(rl.RulesHandler(rl.Limit("ip", 100, time.Hour)(perUser)), "/")
			expect(t, name+": the limit per address", used(c, "ip", addressKey), 10)
			v, err := c.Check(t.Context(), limit.Request{Key: addressKey, Peek: true})
			expect(t, name+": the error", err, nil)
			expect(t, name+": the rules", v.Limit-v.Remaining, 10)
		}
	})
}

func TestAnInnerDenialReleasesHoldsOfAnyKey(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		c := newChecker(nil)
		rl := New(c)
		h := rl.Limit("tokens", 1000, time.Hour, Estimate(100))(rl.Limit("chats", 2, time.Hour, By(userOf))(ok()))
		expect(t, "served", passed(h, "/?user=ann"), 2)
		expect(t, "tokens", used(c, "tokens", addressKey), 200)
	})
}

func TestOnlyAnInnerLimitCausesARefund(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		c := newChecker(nil)
		rl := New(c)
		closed := rl.Limit("closed", 0, time.Hour)(ok())
		logIn := httpfront.Middleware(httpfront.Config{Checker: c, Request: func(_ *http.Request, q *limit.Request) error {
			q.Key = addressKey
			return front.NewProblem(http.StatusUnauthorized, "", "log in")
		}})
		for name, h := range map[string]http.HandlerFunc{
			"the handler denies":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) },
			"authentication fails": logIn(ok()).ServeHTTP,
			"a subrequest is denied": func(w http.ResponseWriter, _ *http.Request) {
				expect(t, "the subrequest", send(closed, "/").Code, http.StatusTooManyRequests)
			},
			"a retry is allowed": func(w http.ResponseWriter, r *http.Request) {
				closed.ServeHTTP(w, r)
				rl.Limit("open", 100, time.Hour)(ok()).ServeHTTP(w, r)
			},
		} {
			passed(rl.Limit(name, 100, time.Hour)(h), "/")
			expect(t, name, used(c, name, addressKey), 10)
		}
	})
}

func TestARefundDoesNotGoToTheNextWindow(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		c := newChecker(nil)
		rl := New(c)
		outer := rl.Limit("outer", 3, time.Minute, Algorithm(limit.FixedWindow))
		closed := rl.Limit("closed", 0, time.Hour)(ok())
		slow := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.Advance(time.Minute)
			expect(t, "served in the next window", passed(outer(ok()), "/"), 3)
			closed.ServeHTTP(w, r)
		})
		send(outer(slow), "/")
		expect(t, "served after the denial", passed(outer(ok()), "/"), 0)
	})
}

func TestOuterRulesRefundOnlyWhatTheKeyWasCharged(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		perAddress := rules.PerHour("per-ip", 100)
		perAddress.By = []string{"ip"}
		dryRun := rules.PerHour("dry-run", 1)
		dryRun.Shadow = true
		dryRun.Always = true
		c := newChecker(rules.MustNew(rules.Tier("default", rules.PerHour("quota", 100), perAddress, dryRun)))
		rl := New(c)
		h := rl.RulesHandler(rl.Limit("burst", 2, time.Hour, ByHeader("X-API-Key"))(ok()))
		expect(t, "served", passed(h, "/", "X-API-Key", "ann"), 2)

		v, err := c.Check(t.Context(), limit.Request{Key: "ann", IP: netip.MustParseAddr("192.0.2.1"), Peek: true})
		expect(t, "the error", err, nil)
		expect(t, "the limits", len(v.Limits()), 3)
		want := map[string]int64{"quota": 2, "per-ip": 10, "dry-run": 1}
		for _, l := range v.Limits() {
			expect(t, l.Rule.Name, l.Limit-l.Remaining, want[l.Rule.Name])
		}
	})
}
