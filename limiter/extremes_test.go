package limiter

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestNoCostOrNumberCausesStatus500(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		for i, c := range []struct {
			number, cost int64
			want         int
		}{
			{10, -1, http.StatusBadRequest},
			{10, limit.MaxCost, http.StatusTooManyRequests},
			{10, math.MaxInt64, http.StatusTooManyRequests},
			{-1, 1, http.StatusBadRequest},
			{math.MinInt64, 1, http.StatusBadRequest},
			{math.MaxInt64, 1, http.StatusOK},
			{math.MaxInt64, limit.MaxCost, http.StatusOK},
		} {
			number := Number(func(*http.Request) (int64, bool) { return c.number, true })
			p := rl.Policy(fmt.Sprint("api", i), 10, time.Hour, number, costOf(c.cost))
			expect(t, fmt.Sprintf("the status for %+v", c), send(p.Handler(ok()), "/").Code, c.want)
		}
	})
}

func TestDirectCallsDenyAHugeCost(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		p := rl.Policy("api", 10, time.Hour)
		verdict, err := p.AllowN(t.Context(), "ann", math.MaxInt64)
		expect(t, "the error of AllowN", err, nil)
		expect(t, "allowed", verdict.Allowed, false)
		_, isDenial := errors.AsType[*limit.DeniedError](p.WaitN(t.Context(), "ann", math.MaxInt64))
		expect(t, "WaitN returns a denial", isDenial, true)
		expect(t, "remaining", remainingOf(t, p, "ann"), 10)
	})
}
