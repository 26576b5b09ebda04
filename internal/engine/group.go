package engine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A group is the limits of a waiter's checks.
type group struct {
	members     []member
	refusal     *refusal // may be nil
	stripe      int      // for Metrics.Decided
	isLocalOnly bool     // see [owner.Call]
}

// A refusal is the denial of a check that is banned, or that lacks a value.
type refusal struct {
	verdict limit.Verdict
	count   func() // in metrics and lists
}

// A member is one counter of a group.
type member struct {
	match.Winner
	check *limit.Request
	// take is the call that charges or holds the cost. It is a Peek if the check only peeks.
	take owner.Call
	// countsCost says that the member counts the cost of the call, and not 1 for each call.
	countsCost bool
	// isFree says that the member is only looked at, for the figures in the verdict. Its pause and its block still apply.
	isFree bool
	// fallsBack says that on_failure decides if the owner does not answer.
	fallsBack bool
}

// newGroup validates the checks of w, and finds their limits.
func (e *Engine) newGroup(w *wait.Waiter) (*group, error) {
	checks, err := shareCost(w)
	if err != nil {
		return nil, err
	}
	g := new(group)
	set := e.rules()
	for i := range checks {
		if err := e.addCheck(g, set, &checks[i], w.FallsBack); err != nil {
			return nil, inCheck(err, i, len(checks))
		}
	}
	for i := range g.members {
		g.members[i].take.LocalOnly = g.isLocalOnly
	}
	return g, nil
}

// inCheck makes an input error name its check, if there are several.
func inCheck(err error, index, checks int) error {
	input, ok := errors.AsType[*limit.InputError](err)
	if !ok || checks == 1 {
		return err
	}
	return &limit.InputError{Field: fmt.Sprintf("checks[%d].%s", index, input.Field), Problem: input.Problem}
}

func (e *Engine) addCheck(g *group, set *rules.Set, check *costedCheck, fallsBack bool) error {
	req := &check.Request
	s := e.begin(req, algorithm.Peek) // so that the lists record nothing yet
	defer e.release(s)
	g.stripe = s.stripe
	g.isLocalOnly = g.isLocalOnly || e.nameUnknown(req)
	if err := e.match(set, req, &s.matches); err != nil {
		return err
	}
	if set.HasLists() && e.askLists(set, req, &s.terms, &s.matches, &s.verdict[0]) {
		if !s.verdict[0].Allowed {
			g.refusal = &refusal{s.verdict[0], func() { e.CheckLists(*req) }}
		}
		return nil
	}
	for _, winner := range s.matches.Winners {
		if winner.Missing != "" {
			e.refuseMissing(g, &winner, modeOf(req))
			continue
		}
		if check.wouldLoseSlot(winner.Rule) {
			return errKeepsNoSlot("hold", winner.Rule.Name)
		}
		winner.Counter = slices.Clone(winner.Counter)
		if err := g.add(e.newMember(winner, check, fallsBack)); err != nil {
			return err
		}
	}
	return nil
}

func (e *Engine) refuseMissing(g *group, w *match.Winner, mode algorithm.Mode) {
	if w.Rule.Shadow {
		return
	}
	v := missingVerdict(w)
	g.refusal = &refusal{v, func() {
		e.recordMissing(w, mode, &v)
		e.cfg.Metrics.Decided(&v, g.stripe)
	}}
}

func (g *group) add(m member) error {
	if len(g.members) == limit.MaxLimits {
		return &limit.InputError{Field: "limit", Problem: fmt.Sprintf("is one too many; a group has at most %d limits", limit.MaxLimits)}
	}
	if slices.ContainsFunc(g.members, func(other member) bool { return bytes.Equal(other.Counter, m.Counter) }) {
		return &limit.InputError{Field: "limit", Problem: fmt.Sprintf("%q is in the group twice with the same key; remove one", m.Rule.Name)}
	}
	g.members = append(g.members, m)
	return nil
}

func (e *Engine) newMember(w match.Winner, check *costedCheck, fallsBack bool) member {
	req := &check.Request
	m := member{Winner: w, check: req, countsCost: check.countsCost}
	m.fallsBack = fallsBack || w.Rule.OnFailure == limit.FailAllow || w.Rule.Shadow
	terms := Terms{Mode: modeOf(req), Cost: requests.Units(req)}
	if check.isHeld {
		terms.Reservation = &limit.Request{Cost: max(req.Cost, 0), Estimate: req.Estimate, AsRuled: req.AsRuled}
	}
	terms.fill(&m.take.Charge, &w)
	m.isFree = req.Cost == free.Cost && (w.Rule.Algorithm != limit.Concurrency || !check.isHeld)
	e.useRegionPart(&m.take)
	if m.take.Hold.Kind == algorithm.Guess {
		m.take.Cost = max(min(m.take.Cost, m.take.Rule.Capacity()), 1) // a guess is no reason to refuse a call for good
		m.take.Hold.Kind = algorithm.Exact                             // what remains is not enough
	}
	if req.Peek {
		m.take.Hold = algorithm.HoldRef{}
	}
	if !m.fallsBack {
		m.take.Rule = failingClosed(m.take.Rule)
	}
	return m
}

// failingClosed returns the rule with on_failure: deny. The limit belongs to somebody else, so a node must not guess.
func failingClosed(rule *algorithm.Rule) *algorithm.Rule {
	if rule.OnFailure == limit.FailDeny {
		return rule
	}
	closed := *rule
	closed.OnFailure = limit.FailDeny
	return &closed
}

// canDelay reports whether the member's counter can make the waiter wait.
func (m *member) canDelay() bool { return !m.isFree && !m.Rule.Shadow }

func (m *member) isTaken() bool { return !m.isFree && m.take.Mode == algorithm.Take }

// claims reports whether the member leaves a claim on its counter.
func (m *member) claims() bool { return m.isTaken() && !m.Rule.Shadow }

// show gives a verdict of the member's counter the rule as it was written.
func (m *member) show(v *limit.Verdict) {
	v.Rule = m.Rule.Public()
	showWholeLimit(v)
}
