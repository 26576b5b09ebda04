package limiter

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/base/keytext"
	"github.com/ringlimit/ringlimit/limit"
)

// Config returns the configuration of the middleware that [Limiter.Limit] would return.
//
// Deprecated: Use [Policy.Config].
func (l *Limiter) Config(name string, n int64, per time.Duration, opts ...Option) httpfront.Config {
	return l.Policy(name, n, per, opts...).Config()
}

// Allow is [Policy.AllowN] for a limit that each call repeats. It uses the key as it is, and logs a warning for an option
// that needs a middleware, such as [By]. With [ByHeader], the key is a secret. It passes the function of its own [Cost] option an empty request with the
// context ctx.
//
// Deprecated: Use [Policy.Allow] or [Policy.AllowN].
func (l *Limiter) Allow(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) (limit.Verdict, error) {
	p, err := l.forOneCall(name, n, per, opts)
	if err != nil {
		return limit.Verdict{}, err
	}
	verdict, err := p.AllowN(ctx, key, p.costOfOneCall(ctx))
	if err == nil {
		p.record()
	}
	return verdict, err
}

// Peek reports what [Limiter.Allow] would answer, and counts nothing.
//
// Deprecated: Use [Policy.Peek].
func (l *Limiter) Peek(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) (limit.Verdict, error) {
	p, err := l.forOneCall(name, n, per, opts)
	if err != nil {
		return limit.Verdict{}, err
	}
	return p.peek(ctx, key, p.costOfOneCall(ctx))
}

// Wait is like [Limiter.Allow], but waits until the request is allowed.
//
// Deprecated: Use [Policy.Wait] or [Policy.WaitN].
func (l *Limiter) Wait(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) error {
	p, err := l.forOneCall(name, n, per, opts)
	if err != nil {
		return err
	}
	if err := p.WaitN(ctx, key, p.costOfOneCall(ctx)); err != nil {
		return err
	}
	p.record()
	return nil
}

// Reset gives the client with the given key its whole quota back. It takes the same arguments as [Limiter.Allow].
//
// Deprecated: Use [Policy.Reset].
func (l *Limiter) Reset(ctx context.Context, name string, n int64, per time.Duration, key string, opts ...Option) error {
	p, err := l.forOneCall(name, n, per, opts)
	if err != nil {
		return err
	}
	return p.Reset(ctx, key)
}

// Transport is [Policy.Transport] for a limit whose default algorithm is [limit.LeakyBucket]. It ignores Retry-After.
// It panics if the limit is invalid or has [AtOnce], and warns of an option for incoming requests, such as [Denied].
//
// Deprecated: Use [Policy.Transport]. To keep the even spacing and the counters, give the policy the option
// Algorithm(limit.LeakyBucket).
func (l *Limiter) Transport(base http.RoundTripper, name string, n int64, per time.Duration, opts ...Option) http.RoundTripper {
	if per == AtOnce {
		panic(fmt.Sprintf("limiter: the limit %q is invalid: AtOnce works only in a middleware or in Policy.Transport", name))
	}
	defaults := options{logger: l.defaults.logger, namespace: l.defaults.namespace}
	defaults.limit = limit.CallerLimit{
		Algorithm: limit.LeakyBucket, OnFailure: l.defaults.limit.OnFailure, Durability: l.defaults.limit.Durability,
		Timezone: l.defaults.limit.Timezone, Shadow: l.defaults.limit.Shadow,
	}
	p := l.draft(&defaults, name, n, per, opts)
	l.warnings.ofOptions(&p.options, p.limit.Name, "on outgoing requests",
		"ByIP", "Estimate", "RefundIf", "Denied", "Headers", "TrustedProxies", "ClientIPHeader", "ProxyCount")
	p.limit.Estimate = 0
	p.options.identity = httpfront.IdentityConfig{}
	if err := p.declare(); err != nil {
		panic(err.Error())
	}
	return &transport{base: base, policy: p, options: p.options, setKey: setKeyAsItIs}
}

func setKeyAsItIs(req *limit.Request, key string) { req.Key = keytext.Fit(key) }

// forOneCall returns the policy of a call that repeats its limit. Validating the limit is left to the checker, which
// remembers the result.
func (l *Limiter) forOneCall(name string, n int64, per time.Duration, opts []Option) (*Policy, error) {
	p := l.draft(&l.defaults, name, n, per, opts)
	l.warnings.ofOptions(&p.options, p.limit.Name, "outside a middleware",
		"By", "ByIP", "ByPath", "Skip", "Number", "Estimate", "RefundIf", "Denied", "Headers",
		"TrustedProxies", "ClientIPHeader", "ProxyCount")
	isSecret := p.options.keyIsSecret && p.options.has("ByHeader")
	p.options.setKey(nil)
	p.options.keyIsSecret = isSecret // with hashed names, that selects the counter of the middleware
	p.options.number = nil
	return p, p.options.err
}

// costOfOneCall ignores a default Cost, which describes HTTP requests.
func (p *Policy) costOfOneCall(ctx context.Context) int64 {
	if p.options.cost == nil || !p.options.has("Cost") {
		return 1
	}
	empty := http.Request{URL: new(url.URL), Header: http.Header{}, Body: http.NoBody}
	return cmp.Or(p.options.cost(empty.WithContext(ctx)), 1)
}
