// Package remote lets a program use a separate cluster as if it had an embedded node. It adds two things to the Go client.
// It repeats denials for a moment, so that a flood does not reach the servers, and it applies on_failure if no server answers.
package remote

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Config holds the parts of a Checker.
type Config struct {
	Client  client.Config
	Metrics *metrics.Remote
	Log     *slog.Logger

	// Rules returns the rules that apply while no server answers. If it is nil, OnFailure says whether a request without
	// its own limit is then allowed, or gets an error.
	Rules     func() *rules.Set
	OnFailure limit.OnFailure

	Memory   int64 // for the counters of on_failure: local
	Capacity int64 // how many checks per second on_failure: local may allow; 0 selects the default
}

// A Checker decides requests through the servers. It is safe for concurrent use.
type Checker struct {
	backend.NoLocal // the lists are on the servers

	cfg       Config
	client    *client.Client
	acquirer  wait.Acquirer // the client's
	denials   *denials
	spares    *spareCharges
	local     *lazyLocal
	inOutage  atomic.Bool
	outageLog logonce.Throttle

	mu      sync.Mutex
	refusal error // the latest result of Refusal, which outlasts the server that has refused
}

// New returns a Checker. Call Close when it is no longer needed.
func New(cfg Config) (*Checker, error) {
	cfg.Client.FailFast = true
	servers, err := client.New(cfg.Client)
	if err != nil {
		return nil, err
	}
	c := &Checker{cfg: cfg, client: servers, denials: newDenials(), local: &lazyLocal{cfg: cfg}}
	c.acquirer = backend.Probe(servers).Acquirer
	c.spares = newSpareCharges(c.refundSpare)
	return c, nil
}

// Close settles the remaining holds, and closes the client.
func (c *Checker) Close() {
	c.spares.close()
	c.client.Close()
	c.local.close()
}

// now is the time of denials and spare charges. The wall clock also counts the time in which a virtual machine was
// suspended, and setting it gives nobody quota, because these only stand for what the servers have counted.
func now() int64 { return time.Now().UnixNano() }

// Check implements [front.Checker].
func (c *Checker) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if err := ctx.Err(); err != nil {
		return limit.Verdict{}, err
	}
	keytext.FitRequest(&req)
	sent := now()
	keys := c.denials.keysOf(&req)
	if v, found := c.denials.recent(sent, &keys); found && !req.Peek {
		c.cfg.Metrics.Decided(&req, &v)
		return v, nil
	}
	if req.Peek {
		c.spares.refundAll(sent, keys.subject)
	} else if v, found := c.spares.take(sent, keys.request); found {
		return v, nil
	}
	v, err := c.askServers(ctx, req)
	if err == nil && !v.Allowed && c.spares.refundAll(now(), keys.subject) { // they may have taken the last units
		keys = c.denials.keysOf(&req)
		v, err = c.askServers(ctx, req)
	}
	c.countResult(ctx, err)
	if err == nil {
		c.endOutage()
		c.denials.learn(sent, now(), &keys, &req, &v)
		return v, nil
	}
	if !requests.IsUnavailable(err) || ctx.Err() != nil {
		return v, err
	}
	c.beginOutage(err)
	v, err = c.decideLocally(ctx, req, &keys, err)
	if err == nil {
		c.cfg.Metrics.Decided(&req, &v)
	}
	return v, err
}

func (c *Checker) askServers(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	callers := req.Holds
	if callers == nil {
		return c.client.Check(ctx, req)
	}
	req.Holds = new(limit.Holds)
	v, err := c.client.Check(ctx, req)
	return callers.Collect(c.denials.forgetOnSettle(&req, req.Holds.Hold()), v, err)
}

// decideLocally applies on_failure. cause says why no server has answered.
func (c *Checker) decideLocally(ctx context.Context, req limit.Request, keys *denialKeys, cause error) (limit.Verdict, error) {
	// A flood can overload the servers, and must not lift its own limit in that way.
	failsOpen := req.Limit != nil && req.Limit.OnFailure == limit.FailAllow && !front.IsOverloaded(cause)
	if v, found := c.denials.unexpired(now(), keys); found && !failsOpen {
		return v, nil
	}
	if req.Limit == nil && c.cfg.Rules == nil {
		if !c.allowsUncounted(cause) {
			return limit.Verdict{}, cause
		}
		return limit.Verdict{Allowed: true}, nil
	}
	local := c.local.start()
	if local == nil {
		return limit.Verdict{}, client.ErrClosed
	}
	return local.engine.Check(ctx, req)
}

// allowsUncounted reports whether a request may pass although neither a server nor this process can count it.
func (c *Checker) allowsUncounted(cause error) bool {
	switch {
	case front.IsOverloaded(cause):
		return false
	case requests.IsRefused(cause): // unlike an outage, this does not end by itself
		return c.cfg.OnFailure == limit.FailAllow
	}
	return c.cfg.OnFailure != limit.FailDeny
}

func (c *Checker) beginOutage(cause error) {
	if c.inOutage.CompareAndSwap(false, true) {
		c.cfg.Metrics.SetFallback(true)
	}
	if _, due := c.outageLog.Count(time.Now()); due {
		c.cfg.Log.Warn("no server answers, so on_failure decides, and by default each instance allows the whole limit", "error", cause)
	}
}

func (c *Checker) endOutage() {
	if c.inOutage.Load() && c.inOutage.CompareAndSwap(true, false) {
		c.cfg.Metrics.SetFallback(false)
	}
}

// Refund implements [front.Checker].
func (c *Checker) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	keytext.FitRequest(&req)
	defer c.forget(&req)
	return c.client.Refund(ctx, req)
}

// RefundCharged refunds what a check has charged, in the place where the check was counted.
func (c *Checker) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	if local := c.local.running(); local != nil && isLocal(&checked) {
		return local.engine.RefundCharged(ctx, req, checked)
	}
	keytext.FitRequest(&req)
	if age := requests.UndoAge(ctx); age > 0 && c.keepCharge(req, &checked, age) {
		return limit.Verdict{Allowed: true}, nil
	}
	defer c.forget(&req)
	return c.client.RefundCharged(ctx, req, checked)
}

// keepCharge reports whether the charge of a request that an inner limit has denied has become a spare charge.
func (c *Checker) keepCharge(req limit.Request, checked *limit.Verdict, age time.Duration) bool {
	req.Holds = new(limit.Holds) // as in the middleware's check
	keys := c.denials.keysOf(&req)
	req.Holds = nil
	at := now()
	return c.denials.mayBeFlooding(at, keys.subject) && c.spares.keep(at, &keys, &req, checked, age)
}

func (c *Checker) refundSpare(req *limit.Request) {
	defer c.forget(req)
	_, _ = c.client.Refund(context.Background(), *req) // a lost refund expires with its charge
}

func (c *Checker) forget(req *limit.Request) { c.denials.forget(now(), c.denials.subjectOf(req)) }

// Reset implements [backend.Complete].
func (c *Checker) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	keytext.FitRequest(&req)
	subject := c.denials.subjectOf(&req)
	c.spares.refundAll(now(), subject) // afterwards, they would refund newer requests
	result, err := c.client.Reset(ctx, req, rule)
	c.denials.forgetAll(now(), subject)
	if local := c.local.running(); local != nil && err == nil {
		local.reset(ctx, req)
	}
	return result, err
}

// Usage implements [backend.Complete]. Only the servers know the usage, so it fails during an outage.
func (c *Checker) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	keytext.FitRequest(&req)
	c.spares.refundAll(now(), c.denials.subjectOf(&req)) // no request has used them
	return c.client.Usage(ctx, req)
}

// Unidentified implements backend.Local.
func (c *Checker) Unidentified(reason string) { c.cfg.Metrics.Unidentified(reason) }

// The middleware and package limiter look for these at run time, and would do less without them.
var (
	_ backend.Complete = (*Checker)(nil)
	_ wait.Acquirer    = (*Checker)(nil)
	_ backend.Local    = (*Checker)(nil)
	_ backend.Complete = (*client.Client)(nil)
)
