package wait

import (
	"context"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A large batch would take quadratic time if each late caller went through the whole line. So in a line of more than
// longLine callers, those that seem late are judged together, at an interval of restPerCaller for each caller.
const (
	longLine      = 256
	restPerCaller = 5 * time.Microsecond
)

// awaitRelease waits until the caller may check. If that would take too long for its deadline, it gives up as soon as it
// knows. The verdict and the error are then the result of the caller's Wait.
func (p *place) awaitRelease() (denial limit.Verdict, released bool, err error) {
	for {
		woken, firstDenial, dismissal := p.review(&denial)
		switch {
		case woken != nil:
		case !p.isDismissed: // a released caller is never dismissed, so this needs no lock
			return denial, true, nil
		case p.ctx.Err() != nil:
			return denial, false, p.ctx.Err()
		case denial.Rule != nil && denial.Rule.Algorithm == limit.LeakyBucket:
			return denial, false, context.DeadlineExceeded
		default:
			return denial, false, nil
		}
		select {
		case <-woken:
		case <-firstDenial:
		case <-dismissal:
		case <-p.ctx.Done():
			return denial, false, p.ctx.Err()
		}
	}
}

// review returns what the caller has to wait for, and sets the denial that it can expect. woken is nil if the caller is
// released or dismissed, and firstDenial is nil once the line has a denial. dismissal is nil unless the caller seems late,
// and cannot be judged yet.
func (p *place) review(denial *limit.Verdict) (woken, firstDenial <-chan struct{}, dismissal <-chan time.Time) {
	p.lines.mu.Lock()
	defer p.lines.mu.Unlock()
	l := p.line
	if p.mayNeverFit() {
		p.release() // its check will say so at once
	}
	if p.released {
		return nil, nil, nil
	}
	if l.isDenied {
		*denial = l.denial
		denial.RetryAfter = max(p.leastWait(p.joinedUntil.minus(l.left).minus(l.released)), p.neededWait)
		if !p.isDismissed && denial.RetryAfter >= untilEnd(p.ctx) {
			dismissal = l.dismissWhenDue()
		}
	} else {
		firstDenial = l.firstDenial
	}
	if p.isDismissed {
		return nil, nil, nil
	}
	if p.woken == nil {
		p.woken = make(chan struct{})
	}
	return p.woken, firstDenial, dismissal
}

// mayNeverFit requires the lock.
func (p *place) mayNeverFit() bool {
	rule := algorithm.RuleOf(p.line.denial.Rule)
	return !p.hasChecked && rule != nil && rule.CostOf(int64(p.demand.units)) > max(rule.Limit, rule.Burst+1)
}

// dismissWhenDue dismisses the late callers and returns nil, or returns a channel that tells when to try again.
func (l *line) dismissWhenDue() <-chan time.Time {
	now := time.Now()
	if now.Before(l.nextDismissal) {
		return time.After(l.nextDismissal.Sub(now))
	}
	l.dismissLateCallers()
	if l.places.Len() > longLine {
		l.nextDismissal = time.Now().Add(time.Duration(l.places.Len()) * restPerCaller)
	}
	return nil
}

// dismissLateCallers sends away the callers that cannot be served in time. It goes through the line in order, because
// a caller does not have to wait for those ahead who are about to give up.
func (l *line) dismissLateCallers() {
	var ahead demand
	for next := l.places.Front(); next != nil; next = next.Next() {
		p := next.Value.(*place)
		if p.released || p.isDismissed || p.mayNeverFit() {
			continue
		}
		least := p.leastWait(ahead.plus(p.demand))
		if p.ctx.Err() == nil && least < untilEnd(p.ctx) {
			ahead = ahead.plus(p.demand)
			continue
		}
		p.isDismissed = true
		p.neededWait = least
		l.left = l.left.plus(p.demand)
		p.wake()
	}
}

// leastWait returns the least time until the caller is served, if so much demand waits for a release, including its own.
// It requires the lock.
func (p *place) leastWait(waiting demand) time.Duration {
	untilRetry := max(time.Until(p.line.retryAt), 0)
	rule := algorithm.RuleOf(p.line.denial.Rule)
	if rule == nil || rule.Limit == 0 {
		return untilRetry
	}
	units := max(waiting.units, 0)
	if rule.PerRequest || rule.Algorithm == limit.Concurrency {
		units = max(waiting.callers, 0)
	}
	windows := units / float64(rule.Limit)
	switch rule.Algorithm {
	case limit.TokenBucket:
	case limit.LeakyBucket: // the owner's queue is full too
		windows += float64(max(rule.Burst-p.costUnder(rule), 0)) / float64(rule.Limit)
	default: // the quota of a whole window may return at once
		windows = math.Floor(windows)
	}
	return untilRetry + time.Duration(min(windows*float64(rule.Window), float64(limit.MaxWindow)))
}
