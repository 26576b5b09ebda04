package limiter

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
)

func succeeded(status int) bool { return status < http.StatusBadRequest }

// logIn sends logins that all overlap, and whose handlers answer with the given statuses. It returns the number of
// handlers that ran, and the longest Retry-After.
func logIn(limited func(http.Handler) http.Handler, statuses ...int) (verified, longestWait int) {
	release := make(chan struct{})
	responses := make([]*httptest.ResponseRecorder, len(statuses))
	var all sync.WaitGroup
	for i, status := range statuses {
		verify := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			<-release
			w.WriteHeader(status)
		})
		all.Go(func() { responses[i] = send(limited(verify), "/login", "X-API-Key", "ann") })
		time.Sleep(10 * time.Millisecond)
	}
	close(release)
	all.Wait()
	time.Sleep(time.Second) // for the holds to be settled
	for _, w := range responses {
		if w.Code != http.StatusTooManyRequests {
			verified++
		}
		wait, _ := strconv.Atoi(w.Header().Get("Retry-After"))
		longestWait = max(longestWait, wait)
	}
	return verified, longestWait
}

// checkLogins compares a limit of five failures with a count of the failures.
func checkLogins(t *testing.T, name string, limited func(http.Handler) http.Handler) {
	const good, bad = http.StatusOK, http.StatusUnauthorized
	failures := 0
	for _, statuses := range [][]int{
		{good, good, good, good, good, good, good},
		{bad, good, bad, good, good, bad, bad},
		{bad, bad},
		{good, good},
		{bad, bad, bad},
	} {
		verified, wait := logIn(limited, statuses...)
		if want := min(len(statuses), 5-failures); verified != want || wait > 2 {
			t.Fatalf("%s, after %d failures: %d of %v are verified, and a login has to wait %d s", name, failures, verified, statuses, wait)
		}
		for _, status := range statuses[:verified] {
			if status == bad {
				failures++
			}
		}
	}
	if verified, wait := logIn(limited, good); verified != 0 || wait < 60 {
		t.Errorf("%s, after five failures: %d logins are verified, and the wait is %d s", name, verified, wait)
	}
}

// inSteps is a middleware that works as the adapters for frameworks do.
func inSteps(cfg httpfront.Config) func(http.Handler) http.Handler {
	l := httpfront.NewLimiter(cfg)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			x := l.Begin(w, r, r.URL.EscapedPath())
			r = x.Request(r)
			if x.Err() != nil {
				x.Deny(w)
				return
			}
			next.ServeHTTP(w, r)
			x.Returned()
			x.End(w.(*httptest.ResponseRecorder).Code)
		})
	}
}

func TestOnlyFailedLoginsCauseALongWait(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		for _, algorithm := range []limit.Algorithm{0, limit.TokenBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter} {
			name := "login" + algorithm.String()
			checkLogins(t, name, rl.Limit(name, 5, time.Hour, RefundIf(succeeded), Algorithm(algorithm)))
		}
		checkLogins(t, "an adapter", inSteps(rl.Policy("adapter", 5, time.Hour, RefundIf(succeeded)).Config()))
	})
}

func TestOnlyFailedLoginsStartABlock(t *testing.T) {
	set := mustParse(t, `tiers:
  default:
    - {name: per-ip, by: [ip], algorithm: sliding_window_log, limit: 5, window: 15m, block_for: 1h}
    - {name: per-account, algorithm: sliding_window_log, limit: 20, window: 15m}
    - {name: parallel, algorithm: concurrency, limit: 50}`)
	onEachChecker(t, set, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		cfg := rl.Rules()
		cfg.RefundIf = succeeded
		checkLogins(t, "rules", httpfront.Middleware(cfg))
	})
}

func TestARefundableRequestIsCountedLikeAnyOther(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		spending := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ReportCost(r.Context(), 50) // only a limit with an estimate takes this cost
			w.WriteHeader(http.StatusUnauthorized)
		})
		for _, algorithm := range []limit.Algorithm{0, limit.TokenBucket, limit.FixedWindow, limit.SlidingWindowCounter} {
			plain := rl.Limit("plain"+algorithm.String(), 10, time.Hour, costOf(3), Algorithm(algorithm))(spending)
			held := rl.Limit("held"+algorithm.String(), 10, time.Hour, costOf(3), Algorithm(algorithm), RefundIf(succeeded))(spending)
			for range 4 {
				want, got := send(plain, "/"), send(held, "/")
				expect(t, algorithm.String()+": the status", got.Code, want.Code)
				for _, name := range []string{"RateLimit-Remaining", "X-RateLimit-Reset"} {
					if got.Code != http.StatusTooManyRequests { // the wait has jitter
						expect(t, algorithm.String()+": "+name, got.Header().Get(name), want.Header().Get(name))
					}
				}
				pass(time.Second)
			}
		}
	})
}

func TestAnInnerDenialRefundsAHeldRequestOnlyForTheSameKey(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		never := RefundIf(func(int) bool { return false })
		deny := rl.Limit("inner", 0, time.Hour, By(userOf))(ok())
		send(rl.Limit("user", 5, time.Hour, never, By(userOf))(deny), "/?user=ann")
		send(rl.Limit("address", 5, time.Hour, never)(deny), "/?user=ann")
		pass(time.Second)
		user, _ := rl.Policy("user", 5, time.Hour).Peek(t.Context(), "ann")
		address, _ := rl.Policy("address", 5, time.Hour).Peek(t.Context(), "ip:192.0.2.1")
		expect(t, "the user's quota", user.Remaining, 5)
		expect(t, "the address's quota", address.Remaining, 4)
	})
}

// The backstop is missing from verdicts. If it were refunded twice, a correct login would erase a failure. If it were not
// refunded, correct logins would use it up.
func TestTheBackstopCountsOnlyFailedLogins(t *testing.T) {
	set := mustParse(t, `tiers:
  default:
    - {name: failures, algorithm: sliding_window_log, limit: 1, window: 1h}
    - {name: rate, algorithm: token_bucket, limit: 1000, window: 1s}`)
	onEachChecker(t, set, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		cfg := rl.Rules()
		cfg.Edge = true
		wrong := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
		guesses := func(cfg httpfront.Config, before func()) (n int) {
			for limited := httpfront.Middleware(cfg); n < 500; n++ {
				before()
				if send(limited(wrong), "/", "X-API-Key", "victim"+strconv.Itoa(n)).Code == http.StatusTooManyRequests {
					break
				}
			}
			return n
		}
		want := guesses(cfg, func() {})
		pass(2 * time.Hour)
		cfg.RefundIf = succeeded
		own := httpfront.Middleware(cfg)(ok())
		got := guesses(cfg, func() {
			send(own, "/", "X-API-Key", "own")
			pass(time.Millisecond)
		})
		if got != want || want == 500 {
			t.Errorf("%d guesses are allowed, want %d", got, want)
		}
	})
}

func TestRefundIfDoesNotSlowDownSlowHandlers(t *testing.T) {
	onNodes(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		slow := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(90 * time.Second)
			w.WriteHeader(http.StatusOK)
		})
		limits := map[string][]Option{
			"default": nil,
			"bucket":  {Algorithm(limit.TokenBucket), Burst(1)},
			"counter": {Algorithm(limit.SlidingWindowCounter)},
		}
		var running sync.WaitGroup
		for range 20 { // eight requests per minute
			for name, opts := range limits {
				limited := rl.Limit(name, 10, time.Minute, append(opts, RefundIf(httpfront.ServerError))...)
				running.Go(func() { expect(t, name, send(limited(slow), "/").Code, http.StatusOK) })
			}
			pass(7500 * time.Millisecond)
		}
		running.Wait()
	})
}
