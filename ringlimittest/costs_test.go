package ringlimittest_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestRouteCostMultipliesEveryAmount(t *testing.T) {
	ctx := t.Context()
	export := func(cost int64) limit.Request { return limit.Request{Key: "k", Route: "POST /export", Cost: cost} }
	reserve := func(req limit.Request, final int64) func(*ringlimittest.Limiter) {
		return func(l *ringlimittest.Limiter) {
			h, _, _ := l.Reserve(ctx, req)
			h.Settle(final)
		}
	}
	estimated := export(0)
	estimated.Estimate = 4
	for name, c := range map[string]struct {
		do              func(*ringlimittest.Limiter)
		units, requests int64
	}{
		"check":    {func(l *ringlimittest.Limiter) { _, _ = l.Check(ctx, export(0)) }, 10, 10},
		"own cost": {func(l *ringlimittest.Limiter) { _, _ = l.Check(ctx, export(3)) }, 30, 10},
		"overflow": {func(l *ringlimittest.Limiter) { _, _ = l.Check(ctx, export(limit.MaxCost)) }, 0, 0},
		"batch": {func(l *ringlimittest.Limiter) {
			l.CheckAll(ctx, []limit.Request{export(1), export(2)}, func(int, *limit.Verdict, error) {})
		}, 30, 20},
		"refund": {func(l *ringlimittest.Limiter) {
			_, _ = l.Check(ctx, export(3))
			_, _ = l.Refund(ctx, export(1))
		}, 20, 0},
		"running hold":     {func(l *ringlimittest.Limiter) { _, _, _ = l.Reserve(ctx, export(5)) }, 50, 10},
		"settled hold":     {reserve(export(5), 2), 20, 10},
		"settled estimate": {reserve(estimated, 6), 60, 10},
		"as held":          {reserve(estimated, limit.AsHeld), 40, 10},
	} {
		units := rules.PerHour("units", 1000)
		units.Costs = map[string]int64{"POST /export": 10}
		requests := units
		requests.Name = "requests"
		requests.PerRequest = true
		l := ringlimittest.New(rules.MustNew(rules.Tier("default", units, requests)))
		c.do(l)
		v, err := l.Check(ctx, limit.Request{Key: "k", Peek: true})
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []int64{c.units, c.requests} {
			if got := v.Limits()[i]; got.Limit-got.Remaining != want {
				t.Errorf("%s: %s has %d used; want %d", name, got.Rule.Name, got.Limit-got.Remaining, want)
			}
		}
	}
}

func TestRouteCostAppliesInTheMiddleware(t *testing.T) {
	hourly := rules.PerHour("hourly", 15)
	hourly.Costs = map[string]int64{"POST /export": 10}
	handler := ringlimittest.New(rules.MustNew(rules.Tier("default", hourly))).Middleware(http.NotFoundHandler())
	for _, want := range []int{http.StatusNotFound, http.StatusTooManyRequests} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/export", nil))
		if w.Code != want {
			t.Errorf("the status is %d; want %d", w.Code, want)
		}
	}
}
