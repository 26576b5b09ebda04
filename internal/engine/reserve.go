package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Reserve is Check for a request that holds units of its limits until it is settled. The Hold is nil if
// the request is refused or holds nothing.
func (e *Engine) Reserve(ctx context.Context, req limit.Request) (h *limit.Hold, v limit.Verdict, err error) {
	h, err = e.reserve(ctx, e.rules(), &req, &v)
	return h, v, err
}

// checkAndHold checks a request that has Holds, and adds its hold to them.
func (e *Engine) checkAndHold(ctx context.Context, set *rules.Set, req *limit.Request, v *limit.Verdict) error {
	asRuled := *req
	asRuled.AsRuled = true
	h, err := e.reserve(ctx, set, &asRuled, v)
	_, err = req.Holds.Collect(h, *v, err)
	return err
}

func (e *Engine) reserve(ctx context.Context, set *rules.Set, req *limit.Request, v *limit.Verdict) (*limit.Hold, error) {
	s := e.begin(req, modeOf(req))
	defer e.release(s)
	s.reservation = limit.Request{Cost: req.Cost, Estimate: req.Estimate, AsRuled: req.AsRuled, Resume: req.Resume}
	if req.Preflight && req.Cost == 0 {
		s.reservation.Estimate = 1 // the estimate is for the real request, and a preflight reports no cost
	}
	s.terms.Reservation = &s.reservation
	err := e.decide(ctx, set, req, s, v)
	if s.hold == nil {
		return nil, err
	}
	return &s.hold.Hold, err
}

// dropCharged removes the limits that do not hold from a resumed request. Its first node has charged them.
func (s *scratch) dropCharged() {
	s.matches.Winners = slices.DeleteFunc(s.matches.Winners, func(w match.Winner) bool {
		kind, _ := w.Rule.Reservation(&s.reservation)
		return kind == algorithm.NoHold || w.Missing != ""
	})
}

// decideAndHold is Counters.DecideAll for calls that may hold units. The Hold is nil if the request is
// refused or holds nothing.
func (e *Engine) decideAndHold(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) (*hold.Hold, error) {
	for i := range calls {
		if !e.cfg.Holds.HasRoom(&calls[i]) {
			return e.decideWithoutRoom(ctx, calls, verdicts, i)
		}
	}
	h, err := e.cfg.Holds.Begin(calls)
	if err != nil {
		return nil, err
	}
	err = e.cfg.Counters.DecideAll(ctx, calls, verdicts)
	if h == nil {
		return nil, err
	}
	if err != nil {
		verdicts = nil
	}
	if !e.cfg.Holds.Conclude(h, calls, verdicts) {
		return nil, err
	}
	return h, nil
}

// decideWithoutRoom is decideAndHold if this node has no room for the hold of calls[full]. That limit denies the
// request. An error would not do, because gateways can be set to allow a request after an error.
func (e *Engine) decideWithoutRoom(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict, full int) (*hold.Hold, error) {
	rule := calls[full].Rule
	others := slices.Delete(slices.Clone(calls), full, full+1)
	answers := verdicts[:len(others)]
	var h *hold.Hold
	var err error
	switch {
	case len(others) == 0:
	case rule.Shadow:
		h, err = e.decideAndHold(ctx, others, answers)
	default:
		for i := range others {
			viewOnly(&others[i].Charge)
		}
		err = e.cfg.Counters.ViewAll(ctx, others, answers)
	}
	copy(verdicts[full+1:], answers[full:])
	verdicts[full] = limit.Verdict{Rule: rule.Public(), Reason: limit.TooManyHolds, Source: limit.SourceOwner, Limit: rule.Capacity()}
	return h, err
}
