package limiter

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/applied"
	"github.com/ringlimit/ringlimit/internal/base/free"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

const onlyMiddlewareHolds = "AtOnce works only in a middleware, which knows when a request ends"

// Allow counts one request of the client with the given key, and reports whether the client is
// within n requests in the given time. A denial is not an error, so test the verdict's Allowed.
// With a leaky bucket, wait for the verdict's Delay.
// A denial by Allow refunds no middleware, because the handler is already running; see [RefundIf].
//
//	verdict, err := rl.Allow(ctx, "sms", 2, time.Hour, userID)
//
// The key is used as it is, so "ip:192.0.2.1" selects the counter that a middleware has for that address.
// Allow logs a warning for an option that needs a middleware, such as [By] or [Estimate].
func (l *Limiter) Allow(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) (limit.Verdict, error) {
	if per == AtOnce {
		return limit.Verdict{}, fmt.Errorf("limiter: the limit %q: %s", name, onlyMiddlewareHolds)
	}
	o := l.defaults.with(opts)
	req, err := l.directRequest(ctx, &o, o.callerLimit(name, n, per), key)
	if err != nil {
		return limit.Verdict{}, err
	}
	warnIfCounted(ctx, &o, &req)
	wait.LimitDelay(ctx, &req)
	verdict, err := l.check(ctx, req)
	if err != nil {
		return verdict, err
	}
	l.durations.add(*req.Limit)
	return verdict, nil
}

// Peek reports what [Limiter.Allow] would answer, and counts nothing. The verdict's Remaining is the quota that
// the client has now. For a concurrency limit, pass [AtOnce] as the duration.
func (l *Limiter) Peek(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) (limit.Verdict, error) {
	o := l.defaults.with(opts)
	if per == AtOnce {
		l.ignored.warnForAtOnce(&o, name)
		o.cost = nil
	}
	req, err := l.directRequest(ctx, &o, o.callerLimit(name, n, per), key)
	if err != nil {
		return limit.Verdict{}, err
	}
	req.Peek = true
	return l.check(ctx, req)
}

// Wait is like [Limiter.Allow], but waits until the request is allowed. The callers of one process are served
// in order. Wait returns an error at once if waiting cannot help:
// a *[limit.DeniedError] if the cost exceeds the limit or the quota returns after the deadline of ctx,
// and [context.DeadlineExceeded] if the request's turn in a leaky bucket would come too late.
// If ctx ends during the wait, a later caller of this process gets the turn.
//
//	err := rl.Wait(ctx, "tokens", 90_000, time.Minute, "model", limiter.Cost(func(*http.Request) int64 { return tokens }))
func (l *Limiter) Wait(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) error {
	if per == AtOnce {
		return fmt.Errorf("limiter: the limit %q: %s", name, onlyMiddlewareHolds)
	}
	o := l.defaults.with(opts)
	req, err := l.directRequest(ctx, &o, o.callerLimit(name, n, per), key)
	if err != nil {
		return err
	}
	warnIfCounted(ctx, &o, &req)
	if err := l.awaitTurn(ctx, req); err != nil {
		return err
	}
	l.durations.add(*req.Limit)
	return nil
}

// warnIfCounted warns if a middleware around the caller has already counted the request in the same counter.
func warnIfCounted(ctx context.Context, o *options, req *limit.Request) {
	if req.Cost != Free {
		applied.WarnIfCounted(ctx, req, o.log())
	}
}

// check decides a request whose cost may be [Free].
func (l *Limiter) check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	isFree := free.Prepare(&req)
	verdict, err := l.checker.Check(ctx, req)
	if err == nil && isFree {
		free.Allow(&verdict)
	}
	return verdict, err
}

// A waiter is a node, or the limiter of package ringlimittest, which waits by its own clock.
type waiter interface {
	Wait(ctx context.Context, req limit.Request) error
}

func (l *Limiter) awaitTurn(ctx context.Context, req limit.Request) error {
	if w, ok := l.checker.(waiter); ok && req.Cost != Free {
		return w.Wait(ctx, req)
	}
	sleep := func(d time.Duration) error { return wait.Sleep(ctx, d) }
	caller := wait.Caller{Request: req, Check: l.check, Sleep: sleep}
	if req.Cost != Free {
		caller.Lines = &l.waiting
	}
	return caller.Admitted(ctx)
}

// directRequest returns the request of a call that names its key, and has no HTTP request.
func (l *Limiter) directRequest(ctx context.Context, o *options, callerLimit limit.CallerLimit, key string) (limit.Request, error) {
	l.ignored.warn(o, callerLimit.Name, "outside a middleware",
		"By", "ByIP", "ByPath", "ByHeader", "Skip", "Number", "Estimate", "RefundIf", "Denied", "Headers",
		"TrustedProxies", "ClientIPHeader", "ProxyCount")
	if err := l.durations.check(callerLimit); err != nil {
		return limit.Request{}, err
	}
	req := limit.Request{Key: key, Limit: &callerLimit}
	if o.cost != nil && slices.Contains(o.given, "Cost") { // a default describes HTTP requests
		empty := http.Request{URL: new(url.URL), Header: http.Header{}, Body: http.NoBody}
		req.Cost = o.cost(empty.WithContext(ctx))
	}
	return req, nil
}
