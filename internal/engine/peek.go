package engine

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A question is what a call of a peek asks about a member.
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

// peekAll asks all counters, pauses and blocks of the group at once. It leaves the waiter's claims, and takes nothing.
func (a *Attempt) peekAll(ctx context.Context, now int64) (*outlook, error) {
	calls, questions := a.peekCalls(a.claim(now))
	answers := make([]limit.Verdict, len(calls))
	if err := a.engine.cfg.Counters.DecideAll(ctx, calls, answers); err != nil {
		return nil, err
	}
	seen := &outlook{limits: make([]limit.Verdict, len(a.members)), standings: make([]owner.Standing, len(a.members))}
	seen.lacksClaims = a.skipsCounter()
	for k, q := range questions {
		m := &a.members[q.member]
		v := &answers[k]
		if q.about != ofCounter {
			if m.isStoppedBy(v) {
				seen.add(q.member, m, m.stopped(v, q.about), owner.Standing{})
			}
			continue
		}
		if m.claims() {
			seen.standings[q.member] = owner.CutStanding(v)
		}
		if m.isFree {
			free.Allow(v)
		}
		m.denyDistantTurn(v)
		m.judgeTurn(v, a.timeLeft(now))
		m.judgeStanding(v, seen.standings[q.member], time.Duration(now-a.began))
		seen.add(q.member, m, *v, seen.standings[q.member])
	}
	return seen, nil
}

// peekCalls returns the calls of a peek. The call for a member's counter comes before the member's other calls.
func (a *Attempt) peekCalls(claim *owner.Claim) (calls []owner.Call, questions []question) {
	ask := func(i int, about topic, call owner.Call) {
		calls = append(calls, call)
		questions = append(questions, question{i, about})
	}
	peek := func(counter []byte, rule *algorithm.Rule) owner.Call {
		return owner.Call{Charge: algorithm.Charge{Counter: counter, Rule: rule, Cost: 1, Mode: algorithm.Peek}, LocalOnly: a.isLocalOnly}
	}
	for i := range a.members {
		m := &a.members[i]
		if m.Rule.Shadow {
			continue
		}
		if !a.skipsCounter() {
			ask(i, ofCounter, m.peekCall(a.claimOf(m, claim)))
		}
		ask(i, ofPause, peek(m.Counter.Pause(), a.engine.pauseRule))
		if block, ok := m.Block(); ok {
			ask(i, ofBlock, peek(block.Counter, block.Rule))
		}
	}
	return calls, questions
}

// skipsCounter reports whether the take can serve as the peek at the counter. That saves a call if the take is allowed,
// and with only one counter, a denial leaves nothing to give back.
func (a *Attempt) skipsCounter() bool {
	return a.expectsRoom && len(a.members) == 1 && a.members[0].isTaken() && !delaysRequests(a.members[0].Rule)
}

// peekCall returns the call that asks whether the member's whole cost fits.
func (m *member) peekCall(claim *owner.Claim) owner.Call {
	call := m.takeCall(claim)
	call.Mode = algorithm.Peek
	call.Hold = algorithm.HoldRef{}
	return call
}

// denyDistantTurn denies a turn that is not near, as an owner does for a call with a claim. on_failure
// knows no claims. Turns that running requests hold do not come closer with time, so they are no reason to wait.
func (m *member) denyDistantTurn(v *limit.Verdict) {
	if delaysRequests(m.Rule) && v.Allowed && v.InUse == 0 && v.Delay > algorithm.NearTurn {
		*v = lateDenial(v, algorithm.NearTurn)
	}
}

// judgeTurn gives a verdict the reason TurnTooLate if, and only if, the waiter has no time for its turn.
func (m *member) judgeTurn(v *limit.Verdict, timeLeft time.Duration) {
	patience := max(timeLeft, 0)
	if m.check.MaxDelay != 0 {
		patience = min(patience, max(m.check.MaxDelay, 0))
	}
	switch {
	case v.Allowed && v.Delay > patience:
		*v = lateDenial(v, patience)
	case v.Reason == limit.TurnTooLate && v.RetryAfter+algorithm.NearTurn > patience:
		v.RetryAfter += algorithm.NearTurn - patience
	case v.Reason == limit.TurnTooLate:
		v.Reason = limit.NoReason
	}
}

// judgeStanding denies for good if the turn behind the earlier claims comes after the check's MaxDelay. As in an ordinary
// queue, that bound counts all who are ahead.
func (m *member) judgeStanding(v *limit.Verdict, standing owner.Standing, waited time.Duration) {
	if !delaysRequests(m.Rule) || m.check.MaxDelay == 0 || v.Allowed || v.InUse > 0 || standing.Wait == 0 || m.canNeverPass(v) {
		return
	}
	lateness := waited + standing.Wait + algorithm.NearTurn - max(m.check.MaxDelay, 0)
	if lateness > 0 {
		v.Reason = limit.TurnTooLate
		v.RetryAfter = lateness
	}
}

// isStoppedBy reports whether the answer of the member's pause or block keeps the waiter from taking.
func (m *member) isStoppedBy(answer *limit.Verdict) bool {
	return !answer.Allowed && (answer.Reason != limit.Unavailable || !m.fallsBack)
}

// stopped returns the member's verdict for such an answer.
func (m *member) stopped(answer *limit.Verdict, about topic) limit.Verdict {
	v := limit.Verdict{Reason: answer.Reason, Source: answer.Source, Limit: m.Rule.Capacity(), RetryAfter: answer.RetryAfter, ResetAfter: answer.RetryAfter}
	if about == ofBlock && v.Reason == limit.NoReason {
		v.Reason = limit.Blocked
	}
	return v
}
