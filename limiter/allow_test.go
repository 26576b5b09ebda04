package limiter

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestPeekCountsNothing(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil))
		sms := rl.Policy("sms", 2, time.Hour)
		for _, remaining := range []int64{2, 1, 0, 0} {
			peeked, err := sms.Peek(t.Context(), "ann")
			if err != nil {
				t.Fatal(err)
			}
			v, _ := sms.Allow(t.Context(), "ann")
			expect(t, "remaining", peeked.Remaining, remaining)
			expect(t, "allowed", peeked.Allowed, v.Allowed)
		}
		send(rl.Limit("slots", 3, AtOnce)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			v, _ := rl.Policy("slots", 3, AtOnce).Peek(t.Context(), addressKey)
			expect(t, "free slots", v.Remaining, 2)
		})), "/")
	})
}

func TestWaitWithACost(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		clock := newChecker(nil)
		tokens := New(clock, Algorithm(limit.LeakyBucket)).Policy("tokens", 100, time.Minute)
		began := clock.Now()
		for range 3 {
			if err := tokens.WaitN(t.Context(), "model", 50); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, "the time until the third call", clock.Now().Sub(began), time.Minute)
		err := tokens.WaitN(t.Context(), "model", 500)
		if _, denied := errors.AsType[*limit.DeniedError](err); !denied {
			t.Errorf("a cost above the limit: %v", err)
		}
	})
}

func TestACostFunctionThatReturnsZeroIsFree(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		gratis := rl.Limit("api", 2, time.Hour, costOf(0))(ok())
		expect(t, "free requests", passed(gratis, "/"), 10)
		expect(t, "other requests", passed(rl.Limit("api", 2, time.Hour)(ok()), "/"), 2)
		expect(t, "free requests beyond the limit", passed(gratis, "/"), 10)
	})
}

func TestAFreeRequestIsAllowedAndNotCounted(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		clock := newChecker(nil)
		began := clock.Now()
		rl := New(clock)
		gratis := rl.Limit("api", 2, time.Hour, costOf(Free), RefundIf(always))(ok())
		expect(t, "free requests", passed(gratis, "/"), 10)
		expect(t, "other requests", passed(rl.Limit("api", 2, time.Hour)(ok()), "/"), 2)
		expect(t, "free requests at the limit", passed(gratis, "/"), 10)
		expect(t, "their header", send(gratis, "/").Header().Get("RateLimit-Remaining"), "0")

		api := rl.Policy("api", 2, time.Hour)
		v, err := api.AllowN(t.Context(), addressKey, Free)
		if err != nil || !v.Allowed || v.Remaining != 0 {
			t.Error(v, err)
		}
		expect(t, "Wait", api.WaitN(t.Context(), addressKey, Free), nil)
		expect(t, "the time", clock.Now(), began)
	})
}
