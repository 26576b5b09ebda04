package limiter

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// A Policy is a limit that a program declares once, and applies wherever it needs the limit: to HTTP requests, to gRPC
// calls, to outgoing requests, or directly. All uses of a policy share one counter for each client, on all instances.
// A Policy is safe for concurrent use.
//
// The counters belong to the policy's name, period and algorithm. So a client keeps its usage if the program declares
// the policy again with another number, for example after a deploy or a reload.
type Policy struct {
	*declaration
	limit         limit.CallerLimit
	ownNumber     bool // the policy comes from WithLimit
	ownBillingDay bool // the policy comes from WithBillingDay

	buildMiddleware sync.Once
	middleware      func(next http.Handler) http.Handler
}

// A declaration is what a Policy shares with the policies that WithLimit and WithBillingDay derive from it.
type declaration struct {
	limiter  *Limiter
	options  options
	identity *httpfront.Identity
}

// Policy declares a limit that allows each client n requests in the given time. In place of a duration, per may be
// [CalendarDay], [CalendarWeek], [CalendarMonth], [CalendarYear] or [AtOnce].
//
//	api := rl.Policy("api", 100, time.Minute, limiter.By(userID))
//
// Policy panics if the limit or an option is invalid, as registering an invalid route does. For a limit that comes from a
// configuration file, use [Limiter.NewPolicy].
func (l *Limiter) Policy(name string, n int64, per time.Duration, opts ...Option) *Policy {
	p, err := l.NewPolicy(name, n, per, opts...)
	if err != nil {
		panic(err.Error())
	}
	return p
}

// NewPolicy is like [Limiter.Policy], but returns an error if the limit or an option is invalid. A policy needs no
// cleanup, so a gateway can declare all its policies again whenever its configuration changes. A Limiter accepts
// 100,000 different names.
//
// If the program has used the name and the period with another algorithm, NewPolicy logs a warning.
func (l *Limiter) NewPolicy(name string, n int64, per time.Duration, opts ...Option) (*Policy, error) {
	p := l.draft(name, n, per, opts)
	if err := p.declare(); err != nil {
		return nil, err
	}
	return p, nil
}

// draft returns a policy that has not been validated.
func (l *Limiter) draft(name string, n int64, per time.Duration, opts []Option) *Policy {
	p := &Policy{declaration: &declaration{limiter: l, options: l.defaults.with(opts)}}
	p.limit = p.options.callerLimit(name, n, per)
	if per == AtOnce {
		l.warnings.ofOptionsWithAtOnce(&p.options, p.limit.Name)
		p.options.cost = nil // a free request takes a slot too
	}
	return p
}

// declare validates a draft, and records it.
func (p *Policy) declare() error {
	if err := p.validate(); err != nil {
		return fmt.Errorf("limiter: the limit %q is invalid: %w", p.limit.Name, err)
	}
	if err := p.record(); err != nil {
		return fmt.Errorf("limiter: the limit %q is one too many: %w", p.limit.Name, err)
	}
	p.options.watchPath(p.limit.Name)
	if p.limit.Calendar != limit.CalendarMonth {
		p.limiter.warnings.ofOptions(&p.options, p.limit.Name, "without CalendarMonth", "BillingDay")
	}
	p.limiter.warnings.ofOptions(&p.options, p.limit.Name, "outside Open", "Setting")
	if p.options.keyIsSecret && !p.options.keyIsReadable {
		p.limiter.expectCredentials()
	}
	return nil
}

// validate also sets p.identity.
func (p *Policy) validate() (err error) {
	if p.options.err != nil {
		return p.options.err
	}
	if err := p.limiter.requireNamespace(&p.options); err != nil {
		return err
	}
	fitted := p.limit
	requests.FitLimit(&fitted) // as each check does
	if _, err := match.CompileCallerLimit(fitted); err != nil {
		return p.explain(err)
	}
	addresses := p.options.addressSettings()
	if !p.options.hasKey() {
		addresses.Key = []string{"ip"} // nested middlewares treat a limit per address differently from an anonymous client
	}
	p.identity, err = httpfront.NewIdentity(addresses)
	return err
}

// WithLimit returns the same policy with another number, such as the allowance of a customer's plan. It is cheap enough
// to call for each request:
//
//	verdict, err := api.WithLimit(plan.Requests).Allow(ctx, user)
//
// A client keeps its usage when its number changes. The number means the same as the result of [Number], which is the
// way to choose a number in a handler or an interceptor.
func (p *Policy) WithLimit(n int64) *Policy {
	own := p.derive()
	own.limit.Limit = n
	own.ownNumber = true
	return own
}

// derive returns a copy of the policy, without its middleware.
func (p *Policy) derive() *Policy {
	return &Policy{declaration: p.declaration, limit: p.limit, ownNumber: p.ownNumber, ownBillingDay: p.ownBillingDay}
}

// lacksNumber reports whether only an HTTP request can tell the client's number.
func (p *Policy) lacksNumber() bool { return p.options.number != nil && !p.ownNumber }

// lacksBillingDay reports whether only an HTTP request can tell the client's billing day.
func (p *Policy) lacksBillingDay() bool {
	return p.options.billingDay != nil && !p.ownBillingDay && p.limit.Calendar == limit.CalendarMonth
}

func (p *Policy) isConcurrency() bool { return p.limit.Algorithm == limit.Concurrency }

func (p *Policy) hasEstimate() bool { return p.limit.Estimate > 0 }
