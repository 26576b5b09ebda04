package envoyfront

import (
	"context"
	"net/http"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// budgets records how much time each call was given.
type budgets []time.Duration

func (b *budgets) CheckDescriptors(ctx context.Context, _ *descriptor.Request) (descriptor.Response, error) {
	deadline, _ := ctx.Deadline()
	*b = append(*b, time.Until(deadline))
	return descriptor.Response{}, context.Canceled
}

func TestDeadlineBeginsAfterAdmission(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var got budgets
		done := false
		s := New(Config{Checker: &got, Admit: func(context.Context, int) (func(), error) {
			time.Sleep(time.Second)
			return func() { done = true }, nil
		}})
		s.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{})
		if len(got) != 1 || got[0] != DefaultDeadline || !done {
			t.Errorf("the calls had %v, and done is %v", got, done)
		}
	})
}

func TestAdmitRejectsChecksButNotRefunds(t *testing.T) {
	var got budgets
	s := New(Config{Checker: &got, Admit: func(context.Context, int) (func(), error) {
		return nil, front.NewProblem(http.StatusServiceUnavailable, "", "joining")
	}})
	_, err := s.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{})
	if status.Code(err) != codes.Unavailable || len(got) != 0 {
		t.Fatalf("the error is %v, and %d checks were decided", err, len(got))
	}
	s.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{Descriptors: []*common.RateLimitDescriptor{{IsNegativeHits: true}}})
	if len(got) != 1 {
		t.Error("the refund was rejected")
	}
}

func TestOverloadRejectsNothingInShadowMode(t *testing.T) {
	s := New(Config{Checker: new(budgets), Shadow: true, Admit: func(context.Context, int) (func(), error) {
		return nil, respond.NewOverloadProblem("overloaded")
	}})
	response, err := s.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{})
	if err != nil || response.GetOverallCode() != rls.RateLimitResponse_OK {
		t.Errorf("got %v, %v", response, err)
	}
}

func TestAQueuedCallIsDecidedWithinEnvoysTimeout(t *testing.T) {
	const ms = time.Millisecond
	for queued, want := range map[time.Duration]time.Duration{0: DefaultDeadline, 3 * ms: DefaultDeadline, 9 * ms: 6 * ms} {
		bubble.Test(t, func(t *testing.T) {
			var got budgets
			s := New(Config{Checker: &got, Admit: func(context.Context, int) (func(), error) {
				time.Sleep(queued)
				return func() {}, nil
			}})
			ctx, cancel := context.WithTimeout(t.Context(), 20*ms)
			defer cancel()
			s.ShouldRateLimit(ctx, &rls.RateLimitRequest{})
			if got[0] != want {
				t.Errorf("after %v in the queue, owners had %v, want %v", queued, got[0], want)
			}
		})
	}
}

func TestAQueuedCallUsesALongTimeoutToWaitForOwners(t *testing.T) {
	const ms = time.Millisecond
	for queued, want := range map[time.Duration]time.Duration{0: DefaultDeadline, 20 * ms: 80 * ms, 90 * ms: 30 * ms} {
		bubble.Test(t, func(t *testing.T) {
			var got budgets
			s := New(Config{Checker: &got, Admit: func(context.Context, int) (func(), error) {
				time.Sleep(queued)
				return func() {}, nil
			}})
			ctx, cancel := context.WithTimeout(t.Context(), 200*ms)
			defer cancel()
			s.ShouldRateLimit(ctx, &rls.RateLimitRequest{})
			if got[0] != want {
				t.Errorf("after %v in the queue, owners had %v, want %v", queued, got[0], want)
			}
		})
	}
}
