package grpclimit_test

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// concurrentCallers is a limiter whose clock does not move while a call waits, as if each call had its own goroutine.
type concurrentCallers struct{ *ringlimittest.Limiter }

func (concurrentCallers) Sleep(ctx context.Context, d time.Duration) error {
	time.Sleep(d)
	return ctx.Err()
}

// With 75 calls a second for a limit of 50, every turn goes to a call that can wait for it.
func TestCallsWithDeadlinesUseAllTurns(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Paced("calls", 50, time.Second, 1000))))
		intercept := unaryInterceptor(httpfront.Config{Checker: concurrentCallers{l}})
		caller := metadata.NewIncomingContext(t.Context(), metadata.Pairs("x-api-key", "alice"))
		handler := func(context.Context, any) (any, error) { return "served", nil }
		served := 0
		for i := range 750 {
			ctx, cancel := context.WithTimeout(caller, time.Second)
			_, err := intercept(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "/test.Service/Call"}, handler)
			cancel()
			if err != nil && status.Code(err) != codes.ResourceExhausted {
				t.Fatalf("call %d: %v", i, err)
			}
			if err == nil && i >= 375 {
				served++
			}
			l.Advance(time.Second / 75)
		}
		if served < 249 || served > 251 {
			t.Errorf("%d calls were served, want 250", served)
		}
	})
}
