package limiter

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Allow counts one request of the client with the given key, and reports whether the request is within the limit.
// A denial is not an error, so test the verdict's Allowed. With a leaky bucket, wait for the verdict's Delay.
//
// The key is what the function of an option such as [By] would return for the client. If the policy has no such option,
// "ip:192.0.2.1" selects the counter that [Policy.Handler] has for that address, so add a prefix such as "user:" to keys
// that clients choose. An empty key is an error. Direct calls ignore the options that read a request, such as [Skip],
// [Cost], [Number] and [BillingDay].
//
// A denial by Allow refunds no middleware, because the handler is already running; see [RefundIf].
// For a policy with [AtOnce], Allow returns an error; use [Policy.Acquire].
func (p *Policy) Allow(ctx context.Context, key string) (limit.Verdict, error) {
	p.warnOfUnusedCost("AllowN")
	return p.AllowN(ctx, key, 1)
}

// AllowN is like [Policy.Allow] for a request that costs n units. A request that costs 0 is [Free].
func (p *Policy) AllowN(ctx context.Context, key string, n int64) (limit.Verdict, error) {
	if p.isConcurrency() {
		return limit.Verdict{}, p.errKeepsNoSlot()
	}
	p.warnOfUnusedValues()
	req := p.request(key, requestCost(n))
	p.warnIfCounted(ctx, &req)
	wait.LimitDelay(ctx, &req)
	return p.check(ctx, req)
}

// Peek reports what [Policy.Allow] would answer, and counts nothing. The verdict's Remaining is the quota that the
// client has now. Peek also works with [AtOnce].
func (p *Policy) Peek(ctx context.Context, key string) (limit.Verdict, error) {
	p.warnOfUnusedValues()
	req := p.request(key, 0)
	req.Peek = true
	return p.check(ctx, req)
}

// Reset gives the client with the given key its whole quota back. It is safe to retry.
//
// Running requests keep what they hold, so a policy with [AtOnce] cannot be reset. With a separate cluster or the Go
// client, the token needs the permission refund.
func (p *Policy) Reset(ctx context.Context, key string) error {
	if p.isConcurrency() {
		return fmt.Errorf("limiter: the limit %q: AtOnce counts only running requests, so there is nothing to reset", p.limit.Name)
	}
	if p.limiter.backend.Reset == nil {
		return fmt.Errorf("limiter: cannot reset the limit %q, because %T has no method Reset", p.limit.Name, p.limiter.backend.Checker)
	}
	req := p.request(key, 0)
	req.Literal = true // as in a check
	_, err := p.limiter.backend.Reset(ctx, req, "")
	return err
}

// request returns the request of a call that names its key.
func (p *Policy) request(key string, cost int64) limit.Request {
	req := limit.Request{Limit: &p.limit, Cost: cost}
	p.setKey(&req, key)
	return req
}

// setKey makes req select the counter that a handler has for the same key.
func (p *Policy) setKey(req *limit.Request, key string) {
	req.Secret = p.options.keyIsSecret
	req.Readable = p.options.keyIsReadable
	if p.options.hasKey() {
		req.Key = keytext.Escape(key)
	} else {
		req.Key = keytext.Fit(key)
	}
}

// requestCost returns the Cost of a request for n units. It caps n, so that a huge cost leads to a denial instead of an error.
func requestCost(n int64) int64 { return free.Encode(min(n, limit.MaxCost)) }

// check decides a request whose cost may be [Free].
func (p *Policy) check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	isFree := free.Prepare(&req)
	verdict, err := p.limiter.backend.Checker.Check(ctx, req)
	if err != nil && p.limit.Shadow && ctx.Err() == nil {
		p.limiter.warnings.ofFailedShadow(&p.options, p.limit.Name, err)
		return limit.Verdict{Allowed: true}, nil
	}
	if err == nil && isFree {
		free.Allow(&verdict)
	}
	return verdict, err
}

func (p *Policy) errKeepsNoSlot() error {
	return fmt.Errorf("limiter: the limit %q: AtOnce needs to know when a request ends, so use Policy.Acquire, Policy.Transport or a middleware",
		p.limit.Name)
}

// warnIfCounted warns if a middleware around the caller has already counted the request in the same counter.
func (p *Policy) warnIfCounted(ctx context.Context, req *limit.Request) {
	if req.Cost != Free {
		nested.WarnIfCounted(ctx, req, p.options.log())
	}
}

// warnOfUnusedCost is for a method that counts one unit. withCost is the method that takes a cost.
func (p *Policy) warnOfUnusedCost(withCost string) {
	if p.options.cost != nil {
		p.limiter.warnings.ofRequestOption(&p.options, p.limit.Name, "Cost", withCost)
	}
}

// warnOfUnusedValues is for a method that has no HTTP request from which to take the client's number and billing day.
func (p *Policy) warnOfUnusedValues() {
	if p.lacksNumber() {
		p.limiter.warnings.ofRequestOption(&p.options, p.limit.Name, "Number", "WithLimit")
	}
	if p.lacksBillingDay() {
		p.limiter.warnings.ofRequestOption(&p.options, p.limit.Name, "BillingDay", "WithBillingDay")
	}
}
