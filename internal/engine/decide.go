package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// scratch is the memory that one request needs while it is decided. Anything that is passed to an
// interface has to be on the heap, so it is pooled here, and a local check allocates nothing.
type scratch struct {
	terms    Terms
	matches  match.Matches
	call     [1]owner.Call    // for a request with one limit
	calls    []owner.Call     // for a request with several limits
	limits   []limit.Verdict  // spare capacity for the verdicts of several limits
	verdict  [1]limit.Verdict // the result
	late     []lateTurn       // see askInTime
	hop      hop
	shown    shownVerdict // see observeStore
	isStore  bool         // observeStore records the verdict
	isSecret bool         // the key is a credential
	stripe   int          // for Metrics.Decided; a pool tends to keep a value on one CPU

	reservation limit.Request // what terms.Reservation points to
	hold        *hold.Hold    // what the request holds, once it is decided
}

// begin returns a scratch for a request. The caller must release it.
func (e *Engine) begin(req *limit.Request, mode algorithm.Mode) *scratch {
	s := e.scratch.Get().(*scratch)
	s.terms.Mode = mode
	s.terms.Cost = requests.Units(req)
	s.isSecret = isCredential(req)
	return s
}

// release returns s to the pool. It keeps the buffers, but no pointers to rules, which may be replaced.
func (e *Engine) release(s *scratch) {
	s.verdict[0] = limit.Verdict{}
	s.call[0] = owner.Call{}
	if len(s.calls) > 0 {
		clear(s.calls)
		s.calls = s.calls[:0]
	}
	if len(s.late) > 0 {
		clear(s.late)
		s.late = s.late[:0]
		s.terms.Refused = false
	}
	s.terms.Reservation = nil
	s.terms.Refundable = false
	s.terms.LocalOnly = false
	s.terms.Age = 0
	s.hold = nil
	s.isStore = false
	s.matches.Forget()
	e.scratch.Put(s)
}

// decide answers req on the terms in s, and writes the verdict to v.
func (e *Engine) decide(ctx context.Context, set *rules.Set, req *limit.Request, s *scratch, v *limit.Verdict) error {
	if err := e.match(set, req, &s.matches); err != nil {
		return err
	}
	if set.HasLists() && e.decideListed(set, req, s, v) {
		return nil
	}
	isPeekOfFree := req.Cost == free.Cost && s.chargeNothing()
	if s.terms.Reservation != nil && req.Resume {
		s.dropCharged()
	}
	if req.Holds != nil && s.terms.Reservation != nil && refundable.Marked(ctx) {
		s.terms.Refundable = mayHoldRefundable(s.matches.Winners)
	}
	s.terms.LocalOnly = e.nameUnknown(req)
	s.isStore = isFromStore(req)
	var err error
	if req.MaxDelay == 0 || req.Resume || s.terms.Mode == algorithm.Refund {
		err = e.ask(ctx, s)
	} else {
		err = e.askInTime(ctx, s, max(req.MaxDelay, 0))
	}
	if err != nil {
		return err
	}
	if isPeekOfFree {
		free.Allow(&s.verdict[0])
	}
	*v = s.verdict[0]
	if s.isStore {
		e.observeStore(req, s.matches.Winners, &s.verdict[0], s)
		return nil
	}
	e.cfg.Metrics.Decided(&s.verdict[0], s.stripe)
	if req.Client != "" {
		e.noteNetwork(req, v)
	}
	if !v.Allowed && s.terms.Mode == algorithm.Take {
		e.noteDenial(req, s.matches.Winners, v)
	}
	return nil
}

// chargeNothing changes the terms for a request that costs 0, and reports whether it is now only a peek. A free
// reservation still needs its concurrency slots.
func (s *scratch) chargeNothing() (isPeek bool) {
	isSlots := func(w match.Winner) bool { return w.Rule.Algorithm == limit.Concurrency }
	if s.terms.Reservation != nil && slices.ContainsFunc(s.matches.Winners, isSlots) {
		s.matches.Winners = slices.DeleteFunc(s.matches.Winners, func(w match.Winner) bool { return !isSlots(w) })
		return false
	}
	s.terms.Mode = algorithm.Peek
	s.terms.Reservation = nil
	return true
}

// match validates req and finds its limits. It replaces a key that needs a hash.
func (e *Engine) match(set *rules.Set, req *limit.Request, m *match.Matches) error {
	if err := e.failed(); err != nil {
		return err
	}
	if err := validate(req); err != nil {
		return err
	}
	if err := e.cfg.Namer.Check(req); err != nil {
		return err
	}
	if err := set.Match(req, m); err != nil {
		return err
	}
	e.spell(set, req, m)
	return nil
}

// validate replaces a key that needs a hash, and validates req. Such a key is invalid, so other requests pay nothing for it.
func validate(req *limit.Request) error {
	if requests.Validate(req) == nil {
		return nil
	}
	keytext.FitRequest(req)
	return requests.Validate(req)
}

// ask asks the counters of the limits in s.matches, and writes the verdict to s.verdict.
//
// The usual request has one counter, and is handled right here. Each function on the stack of a
// forwarded check adds about 1% to its cost.
func (e *Engine) ask(ctx context.Context, s *scratch) error {
	s.hop.begin(e.cfg.Tracer)
	if !needsOneCall(s.matches.Winners) || s.terms.Refused {
		err := e.askAll(ctx, s)
		s.hop.end(ctx, spanName(s.terms.Mode))
		return err
	}
	w := &s.matches.Winners[0]
	call, v := &s.call[0], &s.verdict[0]
	call.LocalOnly = s.terms.LocalOnly
	s.terms.fill(&call.Charge, w)
	e.useRegionPart(call)
	var err error
	if call.Hold.Kind == algorithm.NoHold {
		err = e.cfg.Counters.Decide(ctx, call, v)
	} else {
		s.hold, err = e.decideAndHold(ctx, s.call[:], s.verdict[:])
	}
	if err != nil {
		return err
	}
	showWholeLimit(v)
	s.hop.add(v)
	if !s.isStore {
		e.record(w.Counter, s.isSecret, s.terms.Mode, v)
	}
	s.hop.end(ctx, spanName(s.terms.Mode))
	return nil
}

// askAll asks any number of limits.
func (e *Engine) askAll(ctx context.Context, s *scratch) error {
	winners := s.matches.Winners
	limits := slices.Grow(s.limits, len(winners))[:len(winners)]
	s.limits = nil
	var err error
	if HasBlocks(winners) && s.terms.obeysBlocks() {
		err = e.askWithBlocks(ctx, s, limits)
	} else {
		err = e.askCounters(ctx, s, winners, &s.terms, limits)
	}
	if err != nil {
		return err
	}
	denyLateTurns(limits, s.late)
	for i := range limits {
		showWholeLimit(&limits[i])
	}
	for i := range winners {
		w, v := &winners[i], &limits[i]
		s.hop.add(v)
		if w.Missing != "" {
			e.recordMissing(w, s.terms.Mode, v)
		} else if !w.Hashed && (!s.isStore || w.Rule.Quiet) {
			e.record(w.Counter, s.isSecret, s.terms.Mode, tightestName(winners, limits, i))
		}
	}
	if s.terms.Mode == algorithm.Take && s.hold == nil && !s.terms.Refused && hasSeveralNames(winners) {
		e.levelBuckets(ctx, s.terms.LocalOnly, winners, limits)
	}
	s.verdict[0] = Combine(limits, winners)
	if s.verdict[0].Limits() == nil { // otherwise the verdict refers to limits
		clear(limits)
		s.limits = limits[:0]
	}
	return nil
}

// askCounters writes the verdict of each winner to limits.
func (e *Engine) askCounters(ctx context.Context, s *scratch, winners []match.Winner, terms *Terms, limits []limit.Verdict) error {
	calls, refused := AppendCalls(s.calls, winners, terms)
	s.calls = calls
	for i := range calls {
		e.useRegionPart(&calls[i])
	}
	answers := limits[len(limits)-len(calls):]
	var err error
	switch {
	case len(calls) == 0:
	case refused:
		err = e.cfg.Counters.ViewAll(ctx, calls, answers)
	default:
		s.hold, err = e.decideAndHold(ctx, calls, answers)
	}
	if err != nil {
		return err
	}
	FillMissing(limits, winners, answers)
	return nil
}

// useRegionPart replaces a global limit by this region's part of it.
func (e *Engine) useRegionPart(call *owner.Call) {
	if call.Rule.Scope == limit.ScopeGlobal && e.cfg.RegionPart != nil {
		call.Rule = e.cfg.RegionPart(call.Rule)
	}
}

// showWholeLimit undoes useRegionPart in a verdict, so that clients see the rule as it was written.
func showWholeLimit(v *limit.Verdict) {
	if v.Rule.Scope == limit.ScopeGlobal {
		v.Rule = algorithm.RuleOf(v.Rule).Whole().Public()
		v.Limit = algorithm.RuleOf(v.Rule).Capacity()
	}
}
