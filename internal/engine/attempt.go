package engine

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// mostPriority bounds the priority in both directions.
	mostPriority = 1000
	// pollEvery is how often an open request looks if nothing will wake it.
	pollEvery = 50 * time.Millisecond
	// A waiter that is not kept open, and whose wait is unknown, asks less often the longer it has waited.
	shortestRetry = 10 * time.Millisecond
	longestRetry  = 500 * time.Millisecond
)

// An Attempt decides one request of a waiter, from the time and the answers of the owners. It never sleeps.
type Attempt struct {
	engine *Engine
	*group
	ticket     ticket
	began      int64
	deadline   int64 // math.MaxInt64: none
	splitsHold bool
	isOpen     bool
	hasSlept   bool
}

// NewAttempt validates a request that has arrived at the time now.
func (e *Engine) NewAttempt(w *wait.Waiter, now int64) (*Attempt, error) {
	if w.Priority < -mostPriority || w.Priority > mostPriority {
		return nil, &limit.InputError{Field: "priority", Problem: fmt.Sprintf("is %d; it must be from %d to %d", w.Priority, -mostPriority, mostPriority)}
	}
	g, err := e.newGroup(w)
	if err != nil {
		return nil, err
	}
	a := &Attempt{engine: e, group: g, ticket: newTicket(now), began: now, deadline: math.MaxInt64, splitsHold: w.SplitsHold, isOpen: w.IsOpen}
	if w.MaxWait != 0 && w.MaxWait < limit.MaxWindow {
		a.deadline = now + int64(max(w.MaxWait, 0))
	}
	if w.Ticket != "" {
		a.ticket, err = parseTicket(w.Ticket)
	}
	return a, err
}

// Step asks the owners, and returns the answer to the request. If sleep is not zero, there is no answer yet, and Step
// must be called again after that time.
func (a *Attempt) Step(ctx context.Context, now int64) (answer wait.Answer, sleep time.Duration, err error) {
	if a.refusal != nil {
		a.engine.cfg.Metrics.Decided(a.refusal, a.stripe)
		return wait.Answer{Verdict: *a.refusal, IsFinal: true, Width: mostWidth}, 0, nil
	}
	seen, err := a.look(ctx, now)
	if err != nil {
		return wait.Answer{}, 0, err
	}
	if seen.isReady() && a.hasSlept { // only a fresh request takes, so a waiter that has died gets no hold
		return a.askAgain(limit.Verdict{}, 0), 0, nil
	}
	var held holds
	if seen.isReady() {
		seen, held, err = a.take(ctx, seen)
		if err != nil {
			return wait.Answer{}, 0, err
		}
	}
	if seen.isReady() {
		return wait.Answer{Verdict: a.conclude(seen), Hold: public(held.main), Slots: public(held.slots), Width: a.width(seen), Pace: a.pace()}, 0, nil
	}
	return a.afterDenial(seen, now)
}

// afterDenial decides whether the waiter gives up, sleeps here, or asks again.
func (a *Attempt) afterDenial(seen *outlook, now int64) (answer wait.Answer, sleep time.Duration, err error) {
	left := time.Duration(a.deadline - now)
	if seen.isHopeless || seen.least >= left {
		return wait.Answer{Verdict: a.conclude(seen), IsFinal: true, Width: 1, Pace: a.pace()}, 0, nil
	}
	if !a.isOpen {
		return a.askAgain(a.verdict(seen), min(a.retryIn(seen, now), left)), 0, nil
	}
	openLeft := wait.LongestOpen - time.Duration(now-a.began)
	if openLeft <= 0 {
		return a.askAgain(a.verdict(seen), 0), 0, nil
	}
	a.hasSlept = true
	sleep = seen.wait
	if seen.isUnknown {
		sleep = max(sleep, pollEvery)
	}
	return wait.Answer{}, max(min(sleep, openLeft, left), time.Millisecond), nil
}

// retryIn returns when a waiter that is not kept open should ask again.
func (a *Attempt) retryIn(seen *outlook, now int64) time.Duration {
	if seen.wait > 0 {
		return min(seen.wait, wait.LongestOpen)
	}
	return min(max(time.Duration(now-a.ticket.since)/8, shortestRetry), longestRetry)
}

func (a *Attempt) askAgain(v limit.Verdict, retryIn time.Duration) wait.Answer {
	v.Allowed = false
	return wait.Answer{Verdict: v, Ticket: a.ticket.String(), Width: 1, RetryIn: retryIn, Pace: a.pace()}
}
