package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Steps offers the steps of a check one by one. Package waiters needs them, because it decides several checks as one.
type Steps struct {
	*Config
	engine *Engine
}

// Steps returns the steps of e's checks.
func (e *Engine) Steps() Steps { return Steps{&e.cfg, e} }

// A Plan is what the rules say about some checks, before any counter is asked.
type Plan struct {
	Refusal     *Refusal // may be nil
	Stripe      int      // for Metrics.Decided
	IsLocalOnly bool     // see [owner.Call]
}

// A Refusal is the denial of a check that is banned, or that lacks a value.
type Refusal struct {
	Verdict limit.Verdict
	Count   func() // in metrics and lists
}

// CurrentRules returns the rules that apply now.
func (s Steps) CurrentRules() *rules.Set { return s.engine.rules() }

// Match validates a check, adds it to the plan, and returns its limits that have a counter. It records nothing.
func (s Steps) Match(plan *Plan, set *rules.Set, req *limit.Request) (winners []match.Winner, err error) {
	e := s.engine
	work := e.begin(req, algorithm.Peek) // so that the lists record nothing yet
	defer e.release(work)
	plan.Stripe = work.stripe
	plan.IsLocalOnly = plan.IsLocalOnly || e.nameUnknown(req)
	if err := e.match(set, req, &work.matches); err != nil {
		return nil, err
	}
	if set.HasLists() && e.askLists(set, req, &work.terms, &work.matches, &work.verdict[0]) {
		if !work.verdict[0].Allowed {
			plan.Refusal = &Refusal{work.verdict[0], func() { e.CheckLists(*req) }}
		}
		return nil, nil
	}
	for _, w := range work.matches.Winners {
		if w.Missing == "" {
			w.Counter = slices.Clone(w.Counter)
			winners = append(winners, w)
		} else if !w.Rule.Shadow {
			plan.Refusal = e.refuseMissing(w, ModeOf(req), plan.Stripe)
		}
	}
	return winners, nil
}

func (e *Engine) refuseMissing(w match.Winner, mode algorithm.Mode, stripe int) *Refusal {
	v := missingVerdict(&w)
	return &Refusal{v, func() {
		e.recordMissing(&w, mode, &v)
		e.cfg.Metrics.Decided(&v, stripe)
	}}
}

// Fill sets an empty call to the call for a limit, in this region.
func (s Steps) Fill(call *owner.Call, terms *Terms, w *match.Winner) {
	terms.fill(&call.Charge, w)
	s.engine.useRegionPart(call)
}

// DecideAndHold charges or holds all calls, or none. The Hold is nil if the calls are denied or hold nothing.
func (s Steps) DecideAndHold(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) (*limit.Hold, error) {
	h, err := s.engine.decideAndHold(ctx, calls, verdicts)
	if h == nil {
		return nil, err
	}
	return &h.Hold, err
}

// LevelNames is for limits that have been charged; see [Engine.levelBuckets].
func (s Steps) LevelNames(ctx context.Context, plan *Plan, winners []match.Winner, limits []limit.Verdict) {
	if hasSeveralNames(winners) {
		s.engine.levelBuckets(ctx, plan.IsLocalOnly, winners, limits)
	}
}

// Record adds a limit's own verdict to the lists of clients. The verdict of all limits together is whole.
func (s Steps) Record(req *limit.Request, w *match.Winner, own, whole *limit.Verdict) {
	s.engine.record(w.Counter, isCredential(req), ModeOf(req), own)
	if !whole.Allowed && whole.Rule == own.Rule {
		s.engine.noteDenyingCounter(req, w.Counter, own)
	}
}
