package engine

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A waiter that nothing will wake polls. It does that less often the longer it has waited.
const (
	shortestPoll = 10 * time.Millisecond
	longestPoll  = 500 * time.Millisecond
)

// An Attempt decides one request of a waiter, from the time and the answers of the owners. It never sleeps.
// internal/wait/DESIGN.md explains its rules.
type Attempt struct {
	*group
	engine     *Engine
	ticket     ticket
	priority   int
	splitsHold bool
	began      int64
	deadline   int64       // math.MaxInt64: none
	waker      owner.Waker // nil unless the request is kept open

	expectsRoom bool // as far as is known, nobody has had to wait
	yieldsTurns bool // it waits for a slot; see [member.needsOnlyATurn]
	hasSlept    bool
	denial      limit.Verdict // the latest
}

// NewAttempt validates a request that has arrived at the time now.
func (e *Engine) NewAttempt(w *wait.Waiter, now int64) (*Attempt, error) {
	if w.Priority < -mostPriority || w.Priority > mostPriority {
		problem := fmt.Sprintf("is %d; it must be from %d to %d", w.Priority, -mostPriority, mostPriority)
		return nil, &limit.InputError{Field: "priority", Problem: problem}
	}
	g, err := e.newGroup(w)
	if err != nil {
		return nil, err
	}
	a := &Attempt{group: g, engine: e, priority: w.Priority, splitsHold: w.SplitsHold, began: now, deadline: math.MaxInt64}
	a.expectsRoom = w.Ticket == "" && !w.IsOpen
	if w.MaxWait != 0 && w.MaxWait < limit.MaxWindow {
		a.deadline = now + int64(max(w.MaxWait, 0))
	}
	if w.Ticket == "" {
		a.ticket = ticket{id: max(e.cfg.WaiterID(), 1), since: now}
		return a, nil
	}
	a.ticket, err = parseTicket(w.Ticket)
	return a, err
}

// KeepOpen lets the request sleep between steps. The owners tell waker when it should step sooner.
func (a *Attempt) KeepOpen(waker owner.Waker) { a.waker = waker }

// Step asks the owners, and returns the answer to the request. If sleep is not zero, there is no answer yet. Call Step
// again after that time, or after a wake-up.
func (a *Attempt) Step(ctx context.Context, now int64) (answer wait.Answer, sleep time.Duration, err error) {
	if a.refusal != nil {
		return a.refuse(now), 0, nil
	}
	seen, err := a.peekAll(ctx, now)
	if err != nil {
		return wait.Answer{}, 0, err
	}
	if seen.isReady() && a.hasSlept { // only a fresh request takes, so a waiter that has died gets no hold
		return a.askAgain(0), 0, nil
	}
	var held holds
	if seen.isReady() {
		seen, held, err = a.take(ctx, now, seen)
		if err != nil {
			return wait.Answer{}, 0, err
		}
	}
	if seen.isReady() {
		answer = wait.Answer{Verdict: a.conclude(seen), Width: a.width(seen), Pace: a.pace()}
		answer.Hold = publicHold(held.main)
		answer.Slots = publicHold(held.slots)
		return answer, 0, nil
	}
	seen, err = a.claimTurn(ctx, now, seen)
	if err != nil {
		return wait.Answer{}, 0, err
	}
	answer, sleep = a.afterDenial(ctx, now, seen)
	return answer, sleep, nil
}

// refuse answers a waiter whose group has a refusal. Only a ban with an end can be sat out.
func (a *Attempt) refuse(now int64) wait.Answer {
	r := a.refusal
	a.denial = r.verdict
	if verdicts.HasWait(&r.verdict) && r.verdict.RetryAfter < a.timeLeft(now) {
		return a.askAgain(min(r.verdict.RetryAfter, wait.LongestOpen))
	}
	r.count()
	return wait.Answer{Verdict: r.verdict, IsFinal: true, Width: mostWidth}
}

// afterDenial decides whether the waiter gives up, asks again, or sleeps here.
func (a *Attempt) afterDenial(ctx context.Context, now int64, seen *outlook) (answer wait.Answer, sleep time.Duration) {
	if a.mustGiveUp(now, seen) {
		a.Withdraw(ctx, now)
		return wait.Answer{Verdict: a.conclude(seen), IsFinal: true, Width: 1, Pace: a.pace()}, 0
	}
	a.denial = a.verdict(seen)
	untilPeek := min(a.untilNextPeek(now, seen), a.timeLeft(now), wait.LongestOpen)
	if a.waker == nil {
		return a.askAgain(untilPeek), 0
	}
	openLeft := wait.LongestOpen - time.Duration(now-a.began)
	if openLeft <= 0 {
		return a.askAgain(0), 0
	}
	a.hasSlept = true
	forgetWait(&a.denial)
	return wait.Answer{}, min(untilPeek, openLeft)
}

func (a *Attempt) timeLeft(now int64) time.Duration { return time.Duration(a.deadline - now) }

func (a *Attempt) mustGiveUp(now int64, seen *outlook) bool {
	return seen.isHopeless || seen.least >= a.timeLeft(now)
}

// untilNextPeek returns when the waiter has to peek again, unless it is woken. The result is positive.
func (a *Attempt) untilNextPeek(now int64, seen *outlook) time.Duration {
	switch {
	case seen.needsPolling || seen.awaitsOthers && a.waker == nil:
		waited := time.Duration(now - a.ticket.since)
		return max(seen.least, min(max(waited/8, shortestPoll), longestPoll))
	case seen.awaitsSlot:
		return wait.LongestOpen
	}
	return max(seen.wait, time.Millisecond)
}

func (a *Attempt) askAgain(retryIn time.Duration) wait.Answer {
	return wait.Answer{Verdict: a.denial, Ticket: a.ticket.String(), Width: 1, RetryIn: retryIn, Pace: a.pace()}
}

// forgetWait is for a denial that is sent after a sleep. Clients take its RetryAfter as certain, and drop callers by it.
func forgetWait(v *limit.Verdict) {
	v.RetryAfter = 0
	limits := v.Limits()
	for i := range limits {
		limits[i].RetryAfter = 0
	}
}
