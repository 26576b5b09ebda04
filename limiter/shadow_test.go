package limiter

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// withMalloryBanned is onEachChecker with rules that ban the client mallory.
func withMalloryBanned(t *testing.T, test func(*testing.T, *Limiter)) {
	set := mustParse(t, "tiers: {default: []}\nblocked: [{client: mallory}]")
	onEachChecker(t, set, func(t *testing.T, rl *Limiter, _ func(time.Duration)) { test(t, rl) })
}

// expectUnhindered uses a policy in each way, and settles its holds only at the end.
func expectUnhindered(t *testing.T, p *Policy) {
	t.Helper()
	ctx, began := t.Context(), time.Now()
	upstream := p.Transport(answeringTransport{})
	for range 3 {
		hold, err := p.Acquire(ctx, "ann")
		expect(t, "Acquire", err, nil)
		defer hold.Settle(1)

		body, err := roundTrip(ctx, upstream, "example.com")
		if err != nil {
			t.Fatal(err)
		}
		defer body.Close()

		w := send(p.Handler(ok()), "/?user=ann")
		expect(t, "the status", w.Code, http.StatusOK)
		for name := range w.Header() {
			if strings.Contains(strings.ToLower(name), "ratelimit") || name == "Retry-After" {
				t.Errorf("the response has the header %s", name)
			}
		}
		if p.isConcurrency() {
			continue
		}
		v, err := p.Allow(ctx, "ann")
		if err != nil || !v.Allowed || v.Delay > 0 {
			t.Errorf("Allow: %+v, %v", v, err)
		}
		expect(t, "Wait", p.Wait(ctx, "ann"), nil)
	}
	if took := time.Since(began); took > time.Second {
		t.Errorf("the calls took %v", took)
	}
}

type answeringTransport struct{}

func (answeringTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestShadowNeitherDeniesNorDelays(t *testing.T) {
	withMalloryBanned(t, func(t *testing.T, rl *Limiter) {
		for _, p := range []*Policy{
			rl.Policy("window", 1, time.Hour, Shadow(), By(userOf)),
			rl.Policy("closed", 0, time.Hour, Shadow(), By(userOf)),
			rl.Policy("paced", 1, time.Minute, Shadow(), By(userOf), Algorithm(limit.LeakyBucket), Burst(5)),
			rl.Policy("slots", 1, AtOnce, Shadow(), By(userOf)),
			rl.Policy("tokens", 10, time.Hour, Shadow(), By(userOf), Estimate(8)),
			rl.Policy("refunded", 1, time.Hour, Shadow(), By(userOf), RefundIf(httpfront.ServerError)),
		} {
			expectUnhindered(t, p)
			expect(t, "the status of a banned client", send(p.Handler(ok()), "/?user=mallory").Code, http.StatusTooManyRequests)
		}
	})
}

func TestShadowCountsApartFromTheEnforcedLimit(t *testing.T) {
	withMalloryBanned(t, func(t *testing.T, rl *Limiter) {
		trial := rl.Policy("api", 3, time.Hour, Shadow(), By(userOf))
		real := rl.Policy("api", 3, time.Hour, By(userOf))
		mustAllow(t, trial, "ann", 2)
		expect(t, "requests after the dry run", passed(real.Handler(ok()), "/?user=ann"), 3)
		mustAllow(t, trial, "ann", 1) // its last unit

		v, err := trial.Allow(t.Context(), "ann") // the denial of the enforced limit is remembered by now
		if limits := v.Limits(); err != nil || !v.Allowed || len(limits) != 1 || limits[0].Allowed || !limits[0].Rule.Shadow {
			t.Errorf("the dry run got %+v with %+v, %v", v, limits, err)
		}
		expect(t, "allowed by the enforced limit", mustAllow(t, real, "ann", 1), false)
	})
}

func TestShadowIsRefundedForAnInnerDenial(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		trial := rl.Policy("outer", 10, time.Hour, Shadow(), By(userOf))
		inner := rl.Policy("inner", 2, time.Hour, By(userOf))
		expect(t, "requests", passed(trial.Handler(inner.Handler(ok())), "/?user=ann"), 2)
		v, err := trial.Peek(t.Context(), "ann")
		expect(t, "the error", err, nil)
		expect(t, "remaining", v.Limits()[0].Remaining, 8)
	})
}

func TestShadowKeepsTheHeadersOfAnOuterLimit(t *testing.T) {
	rl := New(ringlimittest.New(nil), quiet())
	trial := rl.Policy("inner", 0, time.Hour, Shadow())
	w := send(rl.Policy("outer", 10, time.Hour).Handler(trial.Handler(ok())), "/")
	expect(t, "the remaining requests", w.Header().Get("X-RateLimit-Remaining"), "9")
}

// erringChecker answers every call with an error.
type erringChecker struct{ err error }

func (c erringChecker) Check(context.Context, limit.Request) (limit.Verdict, error) {
	return limit.Verdict{}, c.err
}

func (c erringChecker) Refund(context.Context, limit.Request) (limit.Verdict, error) {
	return limit.Verdict{}, c.err
}

func TestShadowSurvivesAnyError(t *testing.T) {
	invalid := &limit.InputError{Field: "limit", Problem: "is one too many"}
	for _, err := range []error{client.ErrUnavailable, client.ErrOverloaded, invalid, errors.New("broken")} {
		bubble.Test(t, func(t *testing.T) {
			rl := New(erringChecker{err}, quiet())
			expectUnhindered(t, rl.Policy("api", 1, time.Hour, Shadow(), OnFailure(limit.FailDeny)))
		})
	}
}

func TestShadowAcceptsInvalidInput(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		expectUnhindered(t, rl.Policy("api", 1, time.Hour, Shadow(), costOf(-1)))
		expectUnhindered(t, rl.Policy("api", 1, time.Hour, Shadow(), Number(func(*http.Request) (int64, bool) { return -1, true })))
	})
}
