package engine

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// nearTurn is how near a turn of a leaky bucket must be before a waiter takes it. A turn cannot be refunded.
const nearTurn = 50 * time.Millisecond

// An outlook is what the owners have said about a group.
type outlook struct {
	limits []limit.Verdict // of each member; the Rule is nil if the member was not asked

	isDenied   bool
	isHopeless bool          // waiting cannot help
	isUnknown  bool          // a member cannot tell how long the wait is
	wait       time.Duration // the longest wait that a member has named
	least      time.Duration // the call certainly cannot start sooner
}

func (o *outlook) isReady() bool { return !o.isDenied }

// A question is what a call of a look asks about a member.
type question struct {
	member int
	about  topic
}

type topic uint8

const (
	ofCounter topic = iota
	ofPause
	ofBlock
)

// look asks all counters, pauses and blocks of the group at once, and takes nothing.
func (a *Attempt) look(ctx context.Context, now int64) (*outlook, error) {
	calls, questions := a.lookCalls()
	answers := make([]limit.Verdict, len(calls))
	if err := a.engine.cfg.Counters.DecideAll(ctx, calls, answers); err != nil {
		return nil, err
	}
	seen := &outlook{limits: make([]limit.Verdict, len(a.members))}
	for k, q := range questions {
		m := &a.members[q.member]
		v := &seen.limits[q.member]
		if q.about == ofCounter {
			*v = answers[k]
			m.show(v)
			m.awaitTurn(v, time.Duration(a.deadline-now), seen)
		} else {
			m.obey(v, &answers[k], q.about)
		}
	}
	seen.sumUp()
	return seen, nil
}

// lookCalls returns the calls of a look. The call for a member's counter comes before the member's other calls.
func (a *Attempt) lookCalls() (calls []owner.Call, questions []question) {
	ask := func(i int, about topic, charge algorithm.Charge) {
		charge.Mode = algorithm.Peek
		charge.Hold = algorithm.HoldRef{}
		calls = append(calls, owner.Call{Charge: charge, LocalOnly: a.isLocalOnly})
		questions = append(questions, question{i, about})
	}
	for i := range a.members {
		m := &a.members[i]
		if m.Rule.Shadow {
			continue
		}
		if m.canDelay() && a.needsLook(m) {
			ask(i, ofCounter, m.take.Charge)
		}
		ask(i, ofPause, algorithm.Charge{Counter: m.pauseCounter(), Rule: a.engine.pauseRule, Cost: 1})
		if block, ok := m.Block(); ok {
			ask(i, ofBlock, algorithm.Charge{Counter: block.Counter, Rule: block.Rule, Cost: 1})
		}
	}
	return calls, questions
}

// needsLook is false if the take can serve as the look, because a denial would leave nothing to give back.
func (a *Attempt) needsLook(m *member) bool {
	return len(a.members) > 1 || a.hasSlept || delaysRequests(m.Rule) || m.check.Peek
}

// awaitTurn turns the verdict of a leaky bucket into a denial, unless its turn is near.
func (m *member) awaitTurn(v *limit.Verdict, timeLeft time.Duration, seen *outlook) {
	if !delaysRequests(m.Rule) || !v.Allowed || v.Delay == 0 {
		return
	}
	if m.check.MaxDelay != 0 {
		timeLeft = min(timeLeft, m.check.MaxDelay)
	}
	if v.Delay > timeLeft {
		*v = lateDenial(v, max(timeLeft, 0))
		seen.isHopeless = true
	} else if v.Delay > nearTurn {
		*v = lateDenial(v, nearTurn)
		v.Reason = limit.NoReason
	}
}

// obey changes the member's verdict v if the answer says that the member is paused or blocked.
func (m *member) obey(v, answer *limit.Verdict, about topic) {
	isUnanswered := answer.Reason == limit.Unavailable
	if answer.Allowed || isUnanswered && m.fallsBack {
		return
	}
	isDenied := v.Rule != nil && !v.Allowed
	if isDenied && (isFinalDenial(v) || v.RetryAfter >= answer.RetryAfter) {
		return
	}
	*v = limit.Verdict{Reason: answer.Reason, Source: answer.Source, Limit: m.Rule.Capacity(), RetryAfter: answer.RetryAfter, ResetAfter: answer.RetryAfter}
	if about == ofBlock && !isUnanswered {
		v.Reason = limit.Blocked
	}
	m.show(v)
}

func isFinalDenial(v *limit.Verdict) bool {
	return v.Reason == limit.CostExceedsLimit || v.Reason == limit.TurnTooLate
}

// sumUp derives the waits from the verdicts.
func (o *outlook) sumUp() {
	for i := range o.limits {
		v := &o.limits[i]
		if v.Rule == nil || v.Allowed || v.Rule.Shadow {
			continue
		}
		o.isDenied = true
		switch {
		case isFinalDenial(v):
			o.isHopeless = true
		case !verdicts.HasWait(v):
			o.isUnknown = true
		default:
			o.wait = max(o.wait, v.RetryAfter)
			o.least = max(o.least, v.RetryAfter)
		}
	}
}
