package wait

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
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
