package engine

import (
	"context"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Recall answers a check without asking or charging any counter, and reports whether it could. A denial
// lists only the limits that are known to deny the request.
//
// If shed is set, the request would otherwise be refused for overload. Older knowledge is then good
// enough for a denial, and a request that has only shadow limits is allowed.
func (e *Engine) Recall(req limit.Request, shed bool) (v limit.Verdict, ok bool) {
	if req.Peek || req.Resume || req.Cost == free.Cost || e.nameUnknown(&req) {
		return v, false
	}
	set := e.rules()
	s := e.begin(&req, algorithm.Take)
	defer e.release(s)
	if e.match(set, &req, &s.matches) != nil {
		return v, false
	}
	if set.HasLists() && e.decideListed(set, &req, s, &v) {
		return v, true
	}
	enforced := slices.ContainsFunc(s.matches.Winners, func(w match.Winner) bool { return !w.Rule.Shadow })
	if !enforced && shed {
		return limit.Verdict{Allowed: true}, true
	}
	denying, limits := e.recallDenials(s, shed)
	if len(denying) == 0 {
		return v, false
	}
	if isFromStore(&req) {
		s.verdict[0] = Combine(limits, denying)
		e.observeStore(&req, denying, &s.verdict[0], s)
		return s.verdict[0], true
	}
	for i := range denying {
		if !denying[i].Hashed {
			e.record(denying[i].Counter, s.isSecret, algorithm.Take, &limits[i])
		}
	}
	s.verdict[0] = Combine(limits, denying)
	e.cfg.Metrics.Decided(&s.verdict[0], s.stripe)
	return s.verdict[0], true
}

// recallDenials returns the limits in s.matches that are known to deny the request, and their verdicts.
func (e *Engine) recallDenials(s *scratch, shed bool) (denying []match.Winner, limits []limit.Verdict) {
	for i := range s.matches.Winners {
		w := &s.matches.Winners[i]
		if w.Rule.Shadow || w.Missing != "" {
			continue
		}
		var charge algorithm.Charge
		s.terms.fill(&charge, w)
		v, denied := e.recallCharge(s, charge, shed)
		if block, ok := w.Block(); ok {
			peek := algorithm.Charge{Counter: block.Counter, Rule: block.Rule, Cost: 1, Mode: algorithm.Peek}
			b, blocked := e.recallCharge(s, peek, shed)
			if blocked {
				denial := limit.Verdict{Rule: w.Rule.Public(), Reason: limit.Blocked, Source: b.Source, Limit: w.Rule.Capacity(), RetryAfter: b.RetryAfter}
				v = blockedVerdict(denial, v)
				denied = true
			} else if denied && !shed {
				return nil, nil // only a full check starts the block
			}
		}
		if denied {
			denying = append(denying, *w)
			limits = append(limits, v)
		}
	}
	return denying, limits
}

// recallCharge returns the denial of a charge, if one is known.
func (e *Engine) recallCharge(s *scratch, charge algorithm.Charge, stale bool) (_ limit.Verdict, denied bool) {
	call, v := &s.call[0], &s.verdict[0]
	*call = owner.Call{Charge: charge}
	*v = limit.Verdict{}
	e.useRegionPart(call)
	if !e.cfg.Recall(call, stale, v) {
		return limit.Verdict{}, false
	}
	showWholeLimit(v)
	return *v, true
}

// RecallDescriptors is Recall for a request of Envoy that neither refunds nor settles anything. Limits that
// are not known to deny the request appear unused.
func (e *Engine) RecallDescriptors(req *descriptor.Request, shed bool) (descriptor.Response, bool) {
	if e.failed() != nil {
		return descriptor.Response{}, false
	}
	s := e.scratch.Get().(*scratch)
	defer e.release(s)
	set := e.cfg.Rules.Set()
	if resp, ok := e.denyBanned(set, req, s); ok {
		return resp, true
	}
	if req.Shadow {
		return descriptor.Response{}, false
	}
	counters := &recalledCounters{engine: e, scratch: s, shed: shed}
	resp, err := set.Domain(req.Domain).Decide(context.Background(), counters, req)
	if err != nil || resp.UnknownDomain { // its limits may not have arrived yet
		return descriptor.Response{}, false
	}
	enforced := slices.ContainsFunc(resp.Statuses, func(s descriptor.Status) bool { return s.Counts() && !s.Limit.Rule.Shadow })
	if !resp.Refused && (enforced || !shed) {
		return descriptor.Response{}, false
	}
	if e.cfg.Namer != nil {
		resp.Hasher = e.cfg.Namer
	}
	for i := range resp.Statuses {
		e.observeDescriptor(s, &req.Descriptors[i], &resp.Statuses[i])
	}
	return resp, true
}

var errNotRecalled = errors.New("no counter is known to deny the request")

// recalledCounters implements descriptor.Counters for RecallDescriptors.
type recalledCounters struct {
	engine  *Engine
	scratch *scratch
	shed    bool
}

func (c *recalledCounters) Now() int64 { return c.engine.cfg.Now() }

// Apply fails if the owners might charge something, as they do for an overdraft, unless the request is shed.
func (c *recalledCounters) Apply(_ context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	refused, allDenied := false, true
	for i, charge := range charges {
		v, denied := c.engine.recallCharge(c.scratch, charge, c.shed)
		if !denied {
			full := charge.Rule.Capacity()
			v = limit.Verdict{Allowed: true, Rule: charge.Rule.Public(), Limit: full, Remaining: full}
		}
		verdicts[i] = v
		refused = refused || denied && !charge.Rule.Shadow
		allDenied = allDenied && denied
	}
	if refused || allDenied || c.shed {
		return nil
	}
	return errNotRecalled
}
