package engine

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A HoldStore keeps holds between Envoy's call at the start of a request and its call at the end.
type HoldStore interface {
	// Keep returns an id for a hold, and settles the hold itself after ttl.
	Keep(h *limit.Hold, ttl time.Duration) (id string)
	// SettleAll settles holds by their ids, which may come from other nodes.
	SettleAll(ctx context.Context, all []descriptor.Settlement)
}

// CheckDescriptors answers a request of Envoy by the bans and the limits of its domain, and settles the
// holds that the request names.
func (e *Engine) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	if err := e.failed(); err != nil {
		return descriptor.Response{}, err
	}
	s := e.scratch.Get().(*scratch)
	defer e.release(s)
	set := e.rules()
	if resp, ok := e.denyBanned(set, req, s); ok {
		return resp, nil
	}
	s.hop.begin(e.cfg.Tracer)
	if e.cfg.Tracer != nil {
		s.hop.label = e.cfg.Metrics.RuleLabel
	}
	counters := &descriptorCounters{engine: e, scratch: s}
	if set.Raises().Any() {
		withRaises := *req
		withRaises.Raise = set.Raises().OfDescriptor
		req = &withRaises
	}
	resp, err := set.Domain(req.Domain).Decide(ctx, counters, req)
	if settlements := req.Settlements(); len(settlements) > 0 && !isInputError(err) {
		e.cfg.HoldStore.SettleAll(ctx, settlements)
	}
	if err != nil {
		counters.held.Hold().Settle(0)
		return descriptor.Response{}, err
	}
	if e.cfg.Namer != nil {
		resp.Hasher = e.cfg.Namer
	}
	if held := counters.held.Hold(); held != nil {
		resp.Hold = e.keep(held, resp.Longest())
	}
	for i := range resp.Statuses {
		e.observeDescriptor(s, &req.Descriptors[i], &resp.Statuses[i])
	}
	s.hop.end(ctx, spanName(algorithm.Take))
	return resp, nil
}

// denyBanned reports whether a ban denies a request of Envoy, and if so returns the response. It charges nothing.
func (e *Engine) denyBanned(set *rules.Set, req *descriptor.Request, s *scratch) (descriptor.Response, bool) {
	if !set.Lists().HasBans() || !req.ObeysBans() {
		return descriptor.Response{}, false
	}
	now := e.now()
	ban, banned := set.Lists().DescriptorBan(set.Domain(req.Domain), req, now, &s.matches)
	if !banned {
		return descriptor.Response{}, false
	}
	e.observeBan(ban, now, s)
	resp := descriptor.Response{Refused: true, Banned: true, BanLeft: s.verdict[0].RetryAfter, Statuses: make([]descriptor.Status, len(req.Descriptors))}
	if e.cfg.Namer != nil {
		resp.Hasher = e.cfg.Namer
	}
	return resp, true
}

// observeBan writes the verdict of a ban to s, and passes it to the metrics and the recorder.
func (e *Engine) observeBan(ban lists.DescriptorBan, now time.Time, s *scratch) {
	v := &s.verdict[0]
	*v = ban.Verdict(now)
	e.cfg.Metrics.Decided(v, s.stripe)
	if e.cfg.Recorder != nil {
		e.recordBlocked(&ban.Client, &ban.Entry, v)
	}
}

func isInputError(err error) bool {
	_, is := errors.AsType[*limit.InputError](err)
	return is
}

// keep returns an id for the holds of a request. A ttl of 0 means that the request was refused after
// all, and ends the holds.
func (e *Engine) keep(held *limit.Hold, ttl time.Duration) (id string) {
	if ttl == 0 {
		held.Settle(0)
		return ""
	}
	return e.cfg.HoldStore.Keep(held, ttl)
}

// observeDescriptor passes the verdict of one descriptor to the metrics, the trace and the recorder.
func (e *Engine) observeDescriptor(s *scratch, d *descriptor.Descriptor, status *descriptor.Status) {
	if status.Source == limit.NoSource || d.Negative {
		return
	}
	v := status.Verdict
	if status.Charged {
		v.Remaining = max(0, v.Remaining-status.Units(d))
	}
	e.cfg.Metrics.Decided(&v, s.stripe)
	s.hop.add(&v)
	e.recordDescriptor(d, status, &v)
	if status.Over() {
		e.noteDeniedDescriptor(d, status)
	}
}

// descriptorCounters implements descriptor.Counters for one request.
type descriptorCounters struct {
	engine  *Engine
	scratch *scratch
	held    limit.Holds // of all steps of the request
}

func (c *descriptorCounters) Now() int64 { return c.engine.cfg.Now() }

func (c *descriptorCounters) Apply(ctx context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	s := c.scratch
	start := len(s.calls) // the calls of earlier steps stay, so that release clears them
	for i := range charges {
		s.calls = append(s.calls, owner.Call{Charge: charges[i]})
	}
	h, err := c.engine.decideAndHold(ctx, s.calls[start:], verdicts)
	if h != nil {
		_, err = c.held.Collect(&h.Hold, limit.Verdict{}, err)
	}
	return err
}
