package descriptor

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// Counters is the interface to a cluster's counters.
type Counters interface {
	// Apply decides charges that all have the same mode. Takes are atomic: if a rule that is not a
	// shadow rule denies one of them, none is charged. Charges to the same counter must use the same
	// rule. For refunds, an error means that some refunds are lost. Takes with a hold kind are held,
	// and the implementation must end those holds if [Response.Longest] is 0.
	Apply(ctx context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error
	// Now returns the time in Unix nanoseconds.
	Now() int64
}

// Decide decides a request. It charges all of the request's limits, or none if the request is denied;
// see [Overdraft] for the exception. A nil Domain limits nothing. The error is a *[limit.InputError],
// or comes from counters.
//
// Each step of the decision sends all its charges in one call of Apply, or makes no call if it has no
// charges. An ordinary request, which only takes quota, therefore needs one call.
func (d *Domain) Decide(ctx context.Context, counters Counters, req *Request) (Response, error) {
	statuses, err := d.Match(req)
	if err != nil {
		return Response{}, err
	}
	q := decision{ctx: ctx, counters: counters, req: req, statuses: statuses, began: counters.Now()}
	q.prepare()
	q.refund()
	q.look()
	for q.take() {
	}
	q.giveBack()
	q.overdraw(false)
	if slices.ContainsFunc(statuses, func(s Status) bool { return s.Source == limit.SourceFallback }) {
		// Their owners have just failed to answer. With no time left, the hits reach the owners in fallback reports.
		expired, cancel := context.WithDeadline(ctx, time.Unix(0, 0))
		defer cancel()
		q.ctx = expired
		q.overdraw(true)
	}
	for i := range statuses {
		if s := &statuses[i]; s.Counts() {
			q.complete(s, d)
		}
	}
	q.markExhausted()
	return Response{Refused: q.refused(), UnknownDomain: d == nil, Statuses: statuses}, q.err
}

// decision is a request on its way.
type decision struct {
	ctx      context.Context
	counters Counters
	req      *Request
	statuses []Status
	began    int64
	groups   []quotaGroup
	err      error // the first; after it nobody is asked

	charges []algorithm.Charge // of the step that is under way
	of      []int              // the index of each one's descriptor
}

func (q *decision) prepare() {
	for i := range q.statuses {
		s := &q.statuses[i]
		if s.Limit != nil && s.Limit.Unlimited {
			continue
		}
		s.Quota = q.req.Quota || s.Entry != nil && s.Entry.QuotaMode
		if s.Quota {
			q.joinGroup(i)
		}
		if s.Counts() {
			s.counter = nameCounter(q.req.Domain, q.req.Descriptors[i].Pairs, s.Entry, &s.Limit.Rule.Spec)
		}
	}
}

// refused says whether what is known so far refuses the request: an ordinary limit, or all quota groups.
func (q *decision) refused() bool {
	for i := range q.statuses {
		if q.statuses[i].Over() && !q.statuses[i].Quota {
			return true
		}
	}
	return q.quotasExhausted()
}

// stopped says that the request will not pass.
func (q *decision) stopped() bool { return !q.req.Shadow && q.refused() }

// ask sends the charges that choose makes for the descriptors with counters; one without a Rule is none.
// It returns the verdicts, in the order of q.charges.
func (q *decision) ask(mode algorithm.Mode, choose func(*Descriptor, *Status) algorithm.Charge) []limit.Verdict {
	q.charges, q.of = q.charges[:0], q.of[:0]
	for i := range q.statuses {
		if s := &q.statuses[i]; s.Counts() && q.err == nil {
			if c := choose(&q.req.Descriptors[i], s); c.Rule != nil {
				c.Mode, c.Counter = mode, s.counter[:]
				q.charges, q.of = append(q.charges, c), append(q.of, i)
			}
		}
	}
	if len(q.charges) == 0 {
		return nil
	}
	verdicts := make([]limit.Verdict, len(q.charges))
	if err := q.counters.Apply(q.ctx, q.charges, verdicts); mode != algorithm.Refund { // a lost refund errs to refusing
		q.err = err
	}
	return verdicts
}

// note gives the verdict of the k-th charge to its status.
func (q *decision) note(k int, v limit.Verdict) *Status {
	s := &q.statuses[q.of[k]]
	s.Verdict, s.asked = v, true
	return s
}

// refund gives negative hits back.
func (q *decision) refund() {
	for k, v := range q.ask(algorithm.Refund, func(d *Descriptor, s *Status) (none algorithm.Charge) {
		if !d.Negative || d.Hits == 0 {
			return none
		}
		cost := min(int64(d.Hits), limit.MaxCost-1) // an owner takes MaxCost for a reset
		return algorithm.Charge{Rule: s.Limit.Rule, Cost: cost}
	}) {
		q.note(k, v).Allowed = true
	}
}

// look answers descriptors without hits. A fixed window refuses them when it is beyond its limit, and
// other algorithms when they have nothing left.
func (q *decision) look() {
	for k, v := range q.ask(algorithm.Peek, func(d *Descriptor, s *Status) (none algorithm.Charge) {
		switch l := s.Limit; {
		case d.Hits > 0:
			return none
		case l.unbounded == nil:
			return algorithm.Charge{Rule: l.soft, Cost: 1}
		default:
			// This cost fits unless the counter is beyond its limit. The refusal is then an ordinary
			// denial, which nodes remember and replicas confirm while the owner does not answer.
			return algorithm.Charge{Rule: l.unbounded, Cost: max(1, limit.MaxLimit-l.Rule.Limit)}
		}
	}) {
		if s := q.note(k, v); s.Limit.unbounded != nil && v.Limit > 0 {
			s.compareWithLimit()
		}
	}
}

// compareWithLimit turns a verdict of the unbounded rule into a verdict of the limit itself.
func (s *Status) compareWithLimit() {
	parts := limit.MaxLimit / s.Verdict.Limit // 1, unless on_failure has answered by this node's share
	if s.Reason == limit.Unavailable && parts == 1 {
		return // on_failure denies, and knows no count
	}
	used := s.Verdict.Limit - s.Remaining
	most := s.Limit.Rule.Limit / parts
	s.Reason = limit.NoReason
	s.Allowed = used <= most && most > 0
	s.Remaining = max(0, most-used)
	if !s.Allowed && parts > 1 {
		s.RetryAfter = retrySoon
	}
}

// take charges hits, or only tries them if the request is refused already. It reports whether some have
// to wait for another step, because their counter is in this one under another rule.
func (q *decision) take() (more bool) {
	mode := algorithm.Take
	if q.stopped() {
		mode = algorithm.Peek
	}
	verdicts := q.ask(mode, func(d *Descriptor, s *Status) (none algorithm.Charge) {
		switch {
		case s.asked:
			return none
		case q.clashes(s, s.Limit.Rule):
			more = true
			return none
		case q.req.Shadow || s.Quota && len(q.groups) > 1:
			return chargeOf(d, s.Limit.soft, mode)
		}
		return chargeOf(d, s.Limit.Rule, mode)
	})
	taken := mode == algorithm.Take
	for k := range verdicts {
		taken = taken && (verdicts[k].Allowed || q.charges[k].Rule.Shadow)
	}
	for k, v := range verdicts {
		if s := q.note(k, v); taken && v.Allowed {
			s.Charged, s.Remaining = true, min(v.Limit, v.Remaining+cmp.Or(v.Held, q.charges[k].Cost))
		} else if !taken {
			s.Remaining = max(0, v.Remaining-q.triedBefore(k))
		}
	}
	return more
}

func (q *decision) clashes(s *Status, rule *algorithm.Rule) bool {
	return slices.ContainsFunc(q.charges, func(c algorithm.Charge) bool {
		return c.Rule.ID() != rule.ID() && counter.Digest(c.Counter) == s.counter
	})
}

// triedBefore is what earlier descriptors of the step would have taken from the counter of the k-th.
func (q *decision) triedBefore(k int) (hits int64) {
	for j, c := range q.charges[:k] {
		if q.statuses[q.of[j]].Allowed && bytes.Equal(c.Counter, q.charges[k].Counter) {
			hits += c.Cost
		}
	}
	return hits
}

// giveBack undoes what was taken for a request that turns out to be refused: none of them knows
// whether all its quotas are used up.
func (q *decision) giveBack() {
	if !q.stopped() {
		return
	}
	age := 2 * time.Duration(q.counters.Now()-q.began) // the refund has its way still before it
	q.ask(algorithm.Refund, func(d *Descriptor, s *Status) (none algorithm.Charge) {
		if s.Held > 0 { // nothing was charged
			s.Charged, s.InUse, s.Held = false, s.InUse-s.Held, 0
		}
		if !s.Charged || q.overdraft(s) == OverdraftAlways {
			return none
		}
		s.Charged = false
		return algorithm.Charge{Rule: s.Limit.Rule, Cost: int64(d.Hits), Age: age}
	})
}

func (q *decision) overdraft(s *Status) Overdraft {
	if s.Limit.Rule.Holds() { // its costs are told apart from what is asked beforehand
		return OverdraftNever
	}
	return cmp.Or(s.Limit.Overdraft, q.req.Overdraft)
}

// maxOverdraft is beyond any limit, and fits into an unbounded rule many times.
const maxOverdraft = 1 << 33

// overdraw charges the hits that have to be, though they were refused: those that on_failure has
// answered, or the others.
func (q *decision) overdraw(onFailure bool) {
	q.ask(algorithm.Take, func(d *Descriptor, s *Status) (none algorithm.Charge) {
		l, hits := s.Limit, int64(d.Hits)
		due := q.overdraft(s) == OverdraftAlways || q.overdraft(s) == OverdraftAuto && d.OwnHits && !s.Allowed
		c := algorithm.Charge{Rule: l.unbounded, Cost: min(hits, maxOverdraft)}
		if l.unbounded == nil {
			c = algorithm.Charge{Rule: l.soft, Cost: min(hits, s.Remaining)}
		}
		if !due || s.Charged || d.Negative || c.Cost == 0 || onFailure != (s.Source == limit.SourceFallback) || q.clashes(s, c.Rule) {
			return none
		}
		s.Charged = true
		c.Rule = failingOpen(c.Rule)
		return c
	})
}

// failingOpen returns a rule under which an overdraft is reported to an owner that does not answer. With
// on_failure: deny, the overdraft would be denied like its request, and would count for nothing.
func failingOpen(rule *algorithm.Rule) *algorithm.Rule {
	if rule.OnFailure != limit.FailDeny {
		return rule
	}
	open := *rule
	open.OnFailure = limit.FailAllow
	return &open
}

// retrySoon is the wait after a denial that says nothing about the client's quota.
const retrySoon = time.Second

// isDeniedForNow reports whether a share or a missing owner has denied the descriptor. The client may have quota, and
// must not be told to wait for the end of the window.
func (s *Status) isDeniedForNow() bool {
	isShort := s.RetryAfter > 0 && s.RetryAfter <= retrySoon
	return s.Source == limit.SourceFallback && !s.Allowed && (isShort || s.Reason == limit.Unavailable)
}

// complete has a status speak of its own limit, by whatever rule the counter was asked.
func (q *decision) complete(s *Status, d *Domain) {
	s.Rule, s.Verdict.Limit = s.Limit.Rule.Public(), s.Limit.Rule.Capacity()
	left, fixed := algorithm.RuleOf(s.Rule).WindowLeft(q.began)
	switch {
	case s.isDeniedForNow():
		s.ResetAfter, s.RetryAfter = cmp.Or(s.RetryAfter, retrySoon), 0
	case fixed:
		s.ResetAfter, s.RetryAfter = left, 0
	}
	if s.Entry == nil {
		s.Rule = d.overridden.Public()
	}
}
