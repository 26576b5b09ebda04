package admission

import (
	"context"
	"net/http"
	"time"
)

const (
	// After maxWait, a request is overdue even if its caller has a longer timeout. This also keeps a process that was
	// suspended from charging checks whose callers are long gone.
	maxWait = time.Second
	// gatewayTimeout is the shortest timeout in the example configurations. Gateways do not send theirs.
	gatewayTimeout = 500 * time.Millisecond
)

type (
	answerByKey struct{}
	gatewayKey  struct{}
	busyKey     struct{}
)

// AnswerBy returns a context for a request whose caller gives up at the given time. Unlike a
// deadline, this needs no timer and does not cancel a request that has started.
func AnswerBy(ctx context.Context, deadline time.Time) context.Context {
	return context.WithValue(ctx, answerByKey{}, deadline)
}

// CallerHasLeft reports whether the time given to [AnswerBy] has passed, so that no answer reaches the caller.
func CallerHasLeft(ctx context.Context) bool {
	deadline, ok := ctx.Value(answerByKey{}).(time.Time)
	return ok && !time.Now().Before(deadline)
}

// OnBusyNode returns a context for a request that starts while others are waiting for a CPU.
func OnBusyNode(ctx context.Context) context.Context { return context.WithValue(ctx, busyKey{}, true) }

// IsOnBusyNode reports whether the context comes from [OnBusyNode].
func IsOnBusyNode(ctx context.Context) bool { return ctx.Value(busyKey{}) != nil }

// FromGateway returns a context for the requests of a gateway, or of middleware in another process.
func FromGateway(ctx context.Context) context.Context {
	return context.WithValue(ctx, gatewayKey{}, true)
}

// FromGatewayRequest is FromGateway(r.Context()) without an allocation.
func FromGatewayRequest(r *http.Request) context.Context { return gatewayRequest{r} }

// gatewayRequest fits into an interface value, because it is a single pointer.
type gatewayRequest struct{ r *http.Request }

func (g gatewayRequest) Deadline() (time.Time, bool) { return g.r.Context().Deadline() }
func (g gatewayRequest) Done() <-chan struct{}       { return g.r.Context().Done() }
func (g gatewayRequest) Err() error                  { return g.r.Context().Err() }

func (g gatewayRequest) Value(key any) any {
	if key == (gatewayKey{}) {
		return true
	}
	return g.r.Context().Value(key)
}

// expiry returns when a request that is queued now must be rejected. It may wait for half of its caller's
// time, so that the rejection still arrives. A caller that times out assumes an outage, and may fail open.
func expiry(ctx context.Context, now time.Time) time.Time {
	return now.Add(callersTimeout(ctx, now) / 2)
}

// callersTimeout returns how long the caller of a request that arrives now will wait, up to twice maxWait.
func callersTimeout(ctx context.Context, now time.Time) time.Duration {
	timeout := 2 * maxWait
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, deadline.Sub(now))
	}
	if deadline, ok := ctx.Value(answerByKey{}).(time.Time); ok {
		timeout = min(timeout, deadline.Sub(now))
	}
	if ctx.Value(gatewayKey{}) != nil {
		timeout = min(timeout, gatewayTimeout)
	}
	return timeout
}
