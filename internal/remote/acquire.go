package remote

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Acquire implements [wait.Acquirer]. Unlike a check, a waiter is counted in this process only if it has asked for that,
// because its limit usually belongs to somebody else.
func (c *Checker) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	w.Checks = slices.Clone(w.Checks)
	for i := range w.Checks {
		keytext.FitRequest(&w.Checks[i])
	}
	answer, err := c.acquirer.Acquire(ctx, w)
	if !w.IsOpen || ctx.Err() == nil { // a server may keep an open request until its caller's deadline
		c.countResult(ctx, err)
	}
	if err == nil {
		c.endOutage()
		for i := range w.Checks {
			answer.Hold = c.denials.forgetOnSettle(&w.Checks[i], answer.Hold)
			answer.Slots = c.denials.forgetOnSettle(&w.Checks[i], answer.Slots)
		}
		return answer, nil
	}
	// Servers that shed a request are there, and will serve the waiter in its turn.
	fallsBack := w.FallsBack && !front.IsOverloaded(err) || requests.AreShadows(w.Checks)
	if !fallsBack || !requests.IsUnavailable(err) || ctx.Err() != nil {
		return answer, err
	}
	c.beginOutage(err)
	answer, err = c.acquireLocally(ctx, w, err)
	if err == nil && (answer.Verdict.Allowed || answer.IsFinal) {
		c.cfg.Metrics.Decided(&w.Checks[0], &answer.Verdict)
	}
	return answer, err
}

// acquireLocally applies on_failure. cause says why no server has answered.
func (c *Checker) acquireLocally(ctx context.Context, w wait.Waiter, cause error) (wait.Answer, error) {
	if c.cfg.Rules == nil {
		needsRules := func(check limit.Request) bool { return check.Limit == nil }
		if slices.ContainsFunc(w.Checks, needsRules) && !c.allowsUncounted(cause) {
			return wait.Answer{}, cause
		}
		w.Checks = slices.DeleteFunc(slices.Clone(w.Checks), needsRules)
	}
	if len(w.Checks) == 0 {
		return wait.Answer{Verdict: limit.Verdict{Allowed: true}}, nil
	}
	local := c.local.start()
	if local == nil {
		return wait.Answer{}, client.ErrClosed
	}
	return local.waiters.Acquire(ctx, w)
}

// Pause implements [wait.Acquirer]. Only the servers can pause other processes, so it fails during an outage.
func (c *Checker) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	return c.acquirer.Pause(ctx, checks, d)
}
