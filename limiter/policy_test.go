package limiter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func remainingOf(t *testing.T, p *Policy, key string) int64 {
	t.Helper()
	v, err := p.Peek(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	return v.Remaining
}

func mustAllow(t *testing.T, p *Policy, key string, n int64) bool {
	t.Helper()
	v, err := p.AllowN(t.Context(), key, n)
	if err != nil {
		t.Fatal(err)
	}
	return v.Allowed
}

// logOf returns a Limiter, and its log.
func logOf(defaults ...Option) (*Limiter, *strings.Builder) {
	log := new(strings.Builder)
	logger := Logger(slog.New(slog.NewTextHandler(log, nil)))
	return New(ringlimittest.New(nil), append(defaults, logger)...), log
}

// emptyProvider answers every request with an empty body.
type emptyProvider struct{}

func (emptyProvider) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func roundTrip(ctx context.Context, rt http.RoundTripper, host string) (io.Closer, error) {
	r := &http.Request{URL: &url.URL{Host: host}, Header: http.Header{}}
	response, err := rt.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func TestDirectCallsSelectTheCounterOfTheHandler(t *testing.T) {
	keys := []string{"ann", "Zoë", "ip:192.0.2.2", "ip:x", "\xff", strings.Repeat("k", 512), strings.Repeat("k", 513), "ip:" + strings.Repeat("k", 508)}
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		p := rl.Policy("api", 10, time.Hour, By(userOf))
		for _, key := range keys {
			r := "/?user=" + url.QueryEscape(key)
			send(p.Handler(ok()), r)
			mustAllow(t, p, key, 2)
			expect(t, "Wait", p.WaitN(t.Context(), key, 3), nil)
			expect(t, fmt.Sprintf("remaining of %.10q", key), remainingOf(t, p, key), 4)
			expect(t, "Reset", p.Reset(t.Context(), key), nil)
			expect(t, fmt.Sprintf("requests of %.10q after the reset", key), passed(p.Handler(ok()), r), 10)
		}

		perAddress := rl.Policy("ip", 10, time.Hour)
		send(perAddress.Handler(ok()), "/")
		expect(t, "remaining of the address", remainingOf(t, perAddress, "ip:192.0.2.1"), 9)
	})
}

func TestDirectCallsFindAHashedKey(t *testing.T) {
	rl, err := open(t.Context(), []string{"RINGLIMIT_NAMES=hashed", "RINGLIMIT_SECRET=" + strings.Repeat("s3cret", 6)}, []Option{quiet()})
	if err != nil {
		t.Fatal(err)
	}
	defer rl.Close()
	p := rl.Policy("api", 10, time.Hour, ByHeader("X-Key"))
	send(p.Handler(ok()), "/", "X-Key", "secret")
	mustAllow(t, p, "secret", 2)
	expect(t, "remaining", remainingOf(t, p, "secret"), 7)
	expect(t, "Reset", p.Reset(t.Context(), "secret"), nil)
	expect(t, "after the reset", passed(p.Handler(ok()), "/", "X-Key", "secret"), 10)
}

func TestWaitAndTransportShareACounter(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		p := rl.Policy("pay", 10, time.Hour)
		_, err := roundTrip(t.Context(), p.Transport(emptyProvider{}), "Pay.Example")
		expect(t, "RoundTrip", err, nil)
		expect(t, "Wait", p.Wait(t.Context(), "pay.example"), nil)
		expect(t, "remaining", remainingOf(t, p, "pay.example"), 8)
	})
}

func TestPolicyTransportIgnoresDefaultsForIncomingRequests(t *testing.T) {
	always := func(*http.Request) bool { return true }
	never := func(*http.Request) bool { return false }
	rl, _ := logOf(By(func(*http.Request) string { return "user" }), Skip(always), costOf(5))
	p := rl.Policy("pay", 10, time.Hour, Skip(never))
	_, err := roundTrip(t.Context(), p.Transport(emptyProvider{}), "pay.example")
	expect(t, "RoundTrip", err, nil)
	expect(t, "remaining", remainingOf(t, p, "pay.example"), 9)
}

func TestWithLimitKeepsTheUsage(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		p := rl.Policy("api", 2, time.Hour, By(userOf))
		expect(t, "within the policy's number", mustAllow(t, p, "ann", 2), true)
		expect(t, "beyond it", mustAllow(t, p, "ann", 1), false)
		expect(t, "a free request", mustAllow(t, p, "ann", 0), true)
		expect(t, "with a larger plan", passed(p.WithLimit(5).Handler(ok()), "/?user=ann"), 3)
		expect(t, "unlimited", mustAllow(t, p.WithLimit(math.MaxInt64), "ann", 1000), true)
		expect(t, "the number 0", mustAllow(t, p.WithLimit(0), "bob", 1), false)
		if _, err := p.WithLimit(-1).Allow(t.Context(), "bob"); err == nil {
			t.Error("a negative number is accepted")
		}
	})
}

func TestAcquireHoldsASlot(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		p := rl.Policy("jobs", 2, AtOnce, By(userOf))
		hold, err := p.Acquire(t.Context(), "ann")
		expect(t, "Acquire", err, nil)
		body, err := roundTrip(t.Context(), p.Transport(emptyProvider{}), "ann")
		expect(t, "RoundTrip", err, nil)
		expect(t, "requests while both run", passed(p.Handler(ok()), "/?user=ann"), 0)

		acquired := make(chan *limit.Hold)
		go func() {
			third, _ := p.AcquireN(t.Context(), "ann", 1000)
			acquired <- third
		}()
		pass(time.Second)
		hold.Settle(0)
		third := <-acquired
		expect(t, "slots while the body is open", remainingOf(t, p, "ann"), 0)
		body.Close()
		third.Settle(0)
		pass(time.Second)
		expect(t, "slots at the end", remainingOf(t, p, "ann"), 2)

		_, allowErr := p.Allow(t.Context(), "ann")
		for _, err := range []error{allowErr, p.Wait(t.Context(), "ann")} {
			if err == nil || !strings.Contains(err.Error(), "Acquire") {
				t.Errorf("a call that cannot keep a slot returns %v", err)
			}
		}
	})
}

func TestAcquireChargesTheRealCost(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		estimated := rl.Policy("estimated", 1000, time.Hour, Estimate(100))
		plain := rl.Policy("plain", 1000, time.Hour)
		for _, test := range []struct {
			name          string
			policy        *Policy
			n             int64 // 0: Acquire
			during, after int64
		}{
			{"the policy's estimate", estimated, 0, 900, 970},
			{"the call's estimate", estimated, 400, 600, 970},
			{"only the call's estimate", plain, 400, 600, 970},
			{"no estimate", plain, 0, 999, 970},
		} {
			acquire := func() (*limit.Hold, error) { return test.policy.Acquire(t.Context(), test.name) }
			if test.n != 0 {
				acquire = func() (*limit.Hold, error) { return test.policy.AcquireN(t.Context(), test.name, test.n) }
			}
			hold, err := acquire()
			expect(t, test.name, err, nil)
			expect(t, test.name+" during the job", remainingOf(t, test.policy, test.name), test.during)
			hold.Settle(30)
			pass(time.Second)
			expect(t, test.name+" after the job", remainingOf(t, test.policy, test.name), test.after)
		}
	})
}

func TestCalendarQuotasReturnAtLocalMidnight(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	returns := map[time.Duration]time.Time{
		CalendarDay:   time.Date(2000, time.January, 2, 0, 0, 0, 0, berlin),
		CalendarMonth: time.Date(2000, time.February, 1, 0, 0, 0, 0, berlin),
	}
	for per, at := range returns {
		inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
			checker := newChecker(nil)
			rl := New(checker, quiet(), Timezone("Europe/Berlin"), Algorithm(limit.TokenBucket), Burst(7))
			rl.Policy("other", 5, time.Second) // the default time zone does not apply
			p := rl.Policy("exports", 5, per)
			mustAllow(t, p, "ann", 5)
			if _, isVirtual := checker.(*ringlimittest.Limiter); !isVirtual { // a month of a node's timers would take long
				v, _ := p.Allow(t.Context(), "ann")
				expect(t, "the quota returns", checker.Now().Add(v.RetryAfter).Round(time.Second).Equal(at), true)
				return
			}
			checker.Advance(at.Sub(checker.Now()) - time.Second)
			expect(t, "before midnight", mustAllow(t, p, "ann", 1), false)
			checker.Advance(time.Second)
			expect(t, "at midnight", mustAllow(t, p, "ann", 5), true)
		})
	}
}

func TestNewPolicyReturnsAnErrorThatNamesTheMistake(t *testing.T) {
	rl, _ := logOf()
	for want, test := range map[string]struct {
		per    time.Duration
		option Option
	}{
		"window":            {0, quiet()},
		"Mars/Olympus":      {CalendarDay, Timezone("Mars/Olympus")},
		"X-Unknown":         {time.Hour, Headers("X-Unknown")},
		"not-a-network":     {time.Hour, TrustedProxies("not-a-network")},
		"limiter.Namespace": {time.Hour, Namespace("a:b")},
		"burst":             {time.Hour, Burst(3)},
	} {
		if _, err := rl.NewPolicy("api", 10, test.per, test.option); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error about %s", err, want)
		}
	}
}

func TestSharingANameLogsOneWarning(t *testing.T) {
	for want, second := range map[string]func(*Limiter){
		"different algorithms": func(rl *Limiter) { rl.Policy("api", 10, time.Hour, Algorithm(limit.LeakyBucket)) },
		"": func(rl *Limiter) {
			rl.Policy("api", 20, time.Hour)
			rl.Policy("api", 10, time.Minute)
			rl.Policy("api", 3, AtOnce)
		},
	} {
		rl, log := logOf()
		rl.Policy("api", 10, time.Hour)
		second(rl)
		second(rl)
		expect(t, "warnings about "+want, strings.Count(log.String(), "\n"), min(len(want), 1))
		expect(t, "the log has "+want, strings.Contains(log.String(), want), true)
	}
}

func TestDirectCallWarnsOfWhatOnlyTheHandlerKnows(t *testing.T) {
	rl, log := logOf()
	p := rl.Policy("api", 10, time.Hour, By(userOf), costOf(5), Number(func(*http.Request) (int64, bool) { return 20, true }))
	mustAllow(t, p.WithLimit(20), "ann", 5)
	expect(t, "the log after a call with a number and a cost", log.String(), "")
	for range 2 {
		_, _ = p.Allow(t.Context(), "ann")
	}
	expect(t, "advice for the cost", strings.Count(log.String(), "Policy.AllowN"), 1)
	expect(t, "advice for the number", strings.Count(log.String(), "Policy.WithLimit"), 1)
}

func TestDirectCallsInShadowModeNeverFail(t *testing.T) {
	checker := ringlimittest.New(nil)
	checker.Fail(errors.New("no answer"))
	p := New(checker, quiet()).Policy("trial", 1, time.Hour, Shadow())
	expect(t, "Allow", mustAllow(t, p, "ann", 1), true)
	expect(t, "Wait", p.Wait(t.Context(), "ann"), nil)
}

func TestPolicyAllowAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	p := New(nodeWith(t, nil), quiet()).Policy("api", math.MaxInt64, time.Hour, By(userOf), Algorithm(limit.TokenBucket))
	ctx := context.Background()
	expect(t, "allocations", testing.AllocsPerRun(1000, func() { _, _ = p.Allow(ctx, "ann") }), 0)
}
