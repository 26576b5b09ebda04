package wait

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestLimitDelay(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for _, test := range []struct{ left, given, want time.Duration }{
			{left: time.Second, want: 900 * time.Millisecond},
			{left: time.Minute, want: 59 * time.Second},
			{left: time.Second, given: time.Hour, want: 900 * time.Millisecond},
			{left: time.Second, given: time.Millisecond, want: time.Millisecond},
			{left: time.Second, given: -1, want: -1},
			{left: 0, want: 1},
			{left: -time.Second, want: 1},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), test.left)
			req := limit.Request{MaxDelay: test.given}
			LimitDelay(ctx, &req)
			cancel()
			if req.MaxDelay != test.want {
				t.Errorf("%+v: got %v", test, req.MaxDelay)
			}
		}
	})
}

func TestALateTurnEndsTheWaitAtOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		inAnHour, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for _, test := range []struct {
			ctx      context.Context
			maxDelay time.Duration
			want     error
		}{
			{t.Context(), time.Second, nil},
			{inAnHour, time.Second, nil},
			{inAnHour, 0, context.DeadlineExceeded},
		} {
			loop := &Loop{Acquirer: acquirerFunc(func(context.Context, Waiter) (Answer, error) {
				return Answer{Verdict: limit.Verdict{Reason: limit.TurnTooLate, RetryAfter: time.Second}, IsFinal: true}, nil
			})}
			v, err := loop.WaitFor(test.ctx, limit.Request{MaxDelay: test.maxDelay})
			if v.Reason != limit.TurnTooLate || !errors.Is(err, test.want) {
				t.Errorf("with a MaxDelay of %v: %+v, %v", test.maxDelay, v, err)
			}
		}
	})
}
