package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// holds are what an allowed waiter holds. Either may be nil.
type holds struct{ main, slots *hold.Hold }

func publicHold(h *hold.Hold) *limit.Hold {
	if h == nil {
		return nil
	}
	return &h.Hold
}

// take charges or holds all members of the group, or none. A member that only peeks keeps its verdict from the peek.
func (a *Attempt) take(ctx context.Context, now int64, peeked *outlook) (*outlook, holds, error) {
	var calls []owner.Call
	var asked []int
	claim := a.claim(now)
	add := func(slots bool) {
		for i := range a.members {
			m := &a.members[i]
			if m.isTaken() && slots == (m.Rule.Algorithm == limit.Concurrency) {
				calls = append(calls, m.takeCall(claim))
				asked = append(asked, i)
			}
		}
	}
	add(true)
	slots := len(calls)
	add(false)
	if !a.splitsHold {
		slots = 0
	}
	answers := make([]limit.Verdict, len(calls))
	held, err := a.engine.decideAndSplit(ctx, calls, answers, slots)
	if err != nil {
		return nil, holds{}, err
	}
	seen := &outlook{limits: peeked.limits, standings: peeked.standings, lacksClaims: true}
	for k, i := range asked {
		if answers[k].Reason == limit.TurnTooLate { // another waiter was faster
			answers[k].Reason = limit.NoReason
		}
		seen.add(i, &a.members[i], answers[k], owner.Standing{})
	}
	if seen.isReady() && held == (holds{}) {
		a.levelNames(ctx, seen)
	}
	return seen, held, nil
}

func (m *member) takeCall(claim *owner.Claim) owner.Call {
	call := m.take
	if m.claims() {
		call.Claim = claim
	}
	return call
}

// decideAndSplit is decideAndHold, with a hold of their own for the first calls, which are so many slots.
func (e *Engine) decideAndSplit(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict, slots int) (held holds, err error) {
	lacksRoom := func(c owner.Call) bool { return !e.cfg.Holds.HasRoom(&c) }
	if slots == 0 || slices.ContainsFunc(calls, lacksRoom) {
		held.main, err = e.decideAndHold(ctx, calls, verdicts)
		return held, err
	}
	held.slots, err = e.cfg.Holds.Begin(calls[:slots])
	if err == nil {
		held.main, err = e.cfg.Holds.Begin(calls[slots:])
	}
	if err == nil {
		err = e.cfg.Counters.DecideAll(ctx, calls, verdicts)
	}
	if err != nil {
		verdicts = nil
	}
	conclude := func(h *hold.Hold) *hold.Hold {
		if h == nil || !e.cfg.Holds.Conclude(h, calls, verdicts) {
			return nil
		}
		return h
	}
	return holds{main: conclude(held.main), slots: conclude(held.slots)}, err
}

// answered returns copies of the verdicts that an outlook has, and their limits.
func (g *group) answered(seen *outlook) (limits []limit.Verdict, winners []match.Winner) {
	for i := range seen.limits {
		if seen.limits[i].Rule != nil {
			limits = append(limits, seen.limits[i])
			winners = append(winners, g.members[i].Winner)
		}
	}
	return limits, winners
}

// verdict returns the verdict of the whole group.
func (g *group) verdict(seen *outlook) limit.Verdict { return Combine(g.answered(seen)) }

// conclude returns the last verdict of a waiter, and counts it in metrics and lists.
func (a *Attempt) conclude(seen *outlook) limit.Verdict {
	e := a.engine
	v := a.verdict(seen)
	for i := range a.members {
		m := &a.members[i]
		own := &seen.limits[i]
		if own.Rule == nil || m.Hashed {
			continue
		}
		e.record(m.Counter, isCredential(m.check), m.take.Mode, own)
		if !v.Allowed && v.Rule == own.Rule {
			e.noteDenyingCounter(m.check, m.Counter, own)
		}
	}
	e.cfg.Metrics.Decided(&v, a.stripe)
	return v
}

// levelNames is [Engine.levelBuckets] for a group that was charged.
func (a *Attempt) levelNames(ctx context.Context, seen *outlook) {
	limits, winners := a.answered(seen)
	isPeek := slices.ContainsFunc(a.members, func(m member) bool { return m.check.Peek })
	if hasSeveralNames(winners) && !isPeek {
		a.engine.levelBuckets(ctx, a.isLocalOnly, winners, limits)
	}
}
