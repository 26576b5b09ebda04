// Package wait has a caller wait until its request is admitted. Nodes and clients share it.
package wait

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// CheckFunc decides a request.
type CheckFunc func(context.Context, limit.Request) (limit.Verdict, error)

// Caller is the way in which one request is checked and waited for.
type Caller struct {
	// If Request has Holds, they get a hold only if the caller is served. Settling that hold wakes the next caller.
	Request limit.Request
	Check   CheckFunc
	Sleep   func(context.Context, time.Duration) error // says what has ended it too soon
	Lines   *Lines                                     // nil: callers are served in no particular order, and the turns of those who give up stay unused
	// BacksOff spreads the retries of a caller that waits alone, more with each denial. Set it if there may be
	// any number of processes, whose Lines know nothing of each other.
	BacksOff bool
	// SitsOut reports whether a caller that is already waiting repeats a check that has failed with an error. That check may
	// have been counted, which wastes quota but never exceeds a limit. If SitsOut is nil, every error ends the wait.
	SitsOut func(error) bool

	// These belong to the latest check.
	turn Turn
	hold *limit.Hold
}

// Wait checks until the request is admitted and its turn has come. It returns a denial, without an
// error, as soon as waiting is of no use. With an error the verdict is the last one. If the turn
// would come too late for the deadline of ctx, the error is context.DeadlineExceeded.
func (c Caller) Wait(ctx context.Context) (limit.Verdict, error) {
	if wouldLoseSlot(&c.Request) {
		const problem = "is concurrency, and a plain wait cannot keep its slot; use Acquire of limiter.Policy, or give the request Holds"
		return limit.Verdict{}, &limit.InputError{Field: "limit.algorithm", Problem: problem}
	}
	for {
		v, err := c.untilAllowed(ctx)
		hasDelay := err == nil && v.Allowed && v.Delay > 0
		if hasDelay {
			err = c.awaitTurn(ctx, &v)
		}
		if err != nil {
			c.giveUp()
			return v, err
		}
		if !hasDelay || pauseLeft(ctx) == 0 {
			c.handOverHold()
			return v, nil
		}
		c.releaseHold() // the turn has fallen into a pause, so the caller needs a later turn
	}
}

// wouldLoseSlot reports whether any number of callers would be served at once, because none of them takes a slot.
func wouldLoseSlot(req *limit.Request) bool {
	isConcurrency := req.Limit != nil && req.Limit.Algorithm == limit.Concurrency
	return isConcurrency && req.Holds == nil && !req.Peek && !requests.IsShadow(req)
}

// giveUp leaves what the latest check has taken to other callers.
func (c *Caller) giveUp() {
	c.releaseHold()
	if c.Lines != nil {
		c.Lines.turns.GiveBack(&c.Request, c.turn, time.Now())
	}
}

func (c *Caller) releaseHold() {
	c.hold.Settle(0)
	c.hold = nil
}

func (c *Caller) handOverHold() {
	if c.hold != nil {
		_, _ = c.Request.Holds.Collect(c.hold, limit.Verdict{}, nil) // it only returns its arguments
	}
}

// untilAllowed is Wait without the verdict's delay.
func (c *Caller) untilAllowed(ctx context.Context) (last limit.Verdict, _ error) {
	place := c.Lines.join(ctx, &c.Request)
	defer place.leave(&last)
	next := retry{backsOff: c.BacksOff}
	for {
		if denial, released, err := place.awaitRelease(); !released {
			return denial, err
		}
		v, err := c.checkInTime(ctx)
		if err != nil && c.SitsOut != nil && c.SitsOut(err) && ctx.Err() == nil && place.isWaiting() {
			v, err = limit.Verdict{Reason: limit.Unavailable}, nil
		}
		if err != nil || v.Allowed {
			return v, err
		}
		least, helps := leastPause(&v, place.isWaiting())
		if !helps || least >= untilEnd(ctx) {
			return v, nil
		}
		if isFirst := place.denied(&v, &next); !isFirst {
			continue
		}
		isFreed, err := c.sleepUnlessFreed(ctx, next.pause(&v, least, untilEnd(ctx)), place.line.freed)
		if err != nil {
			return v, err
		}
		next.denials++
		if isFreed {
			next.denials, next.afterSettle = 0, true
		}
	}
}

// sleepUnlessFreed sleeps for the time d, or until this process settles a hold on the caller's counter.
func (c *Caller) sleepUnlessFreed(ctx context.Context, d time.Duration, freed <-chan struct{}) (isFreed bool, err error) {
	sleeping, wake := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-freed:
			isFreed = true
			wake()
		case <-sleeping.Done():
		}
	})
	err = c.Sleep(sleeping, d)
	wake()
	watcher.Wait()
	if isFreed && errors.Is(err, context.Canceled) {
		err = ctx.Err()
	}
	return isFreed, err
}

// checkInTime checks the request without taking a turn that comes too late. Waiting would not bring that turn
// any closer.
func (c *Caller) checkInTime(ctx context.Context) (limit.Verdict, error) {
	c.turn = Turn{}
	if pause := pauseLeft(ctx); pause > 0 {
		return limit.Verdict{RetryAfter: pause}, nil
	}
	req := c.Request
	LimitDelay(ctx, &req)
	if req.Holds != nil {
		req.Holds = new(limit.Holds)
	}
	v, err := c.takeTurn(ctx, &req)
	if req.Holds != nil {
		c.hold = c.Lines.watch(&req, req.Holds.Hold())
	}
	if err != nil || !v.Allowed {
		c.releaseHold()
	}
	boundByDeadline := req.MaxDelay != c.Request.MaxDelay
	if err == nil && v.Reason == limit.TurnTooLate && boundByDeadline {
		return v, context.DeadlineExceeded
	}
	return v, err
}

// takeTurn checks a request, unless it can have the turn of a caller that has given up.
func (c *Caller) takeTurn(ctx context.Context, req *limit.Request) (limit.Verdict, error) {
	if c.Lines == nil {
		return c.Check(ctx, *req)
	}
	if v, turn, ok := c.Lines.turns.Take(ctx, req, c.Check, time.Now); ok {
		c.turn = turn
		return v, nil
	}
	sent := time.Now()
	v, err := c.Check(ctx, *req)
	c.turn = TurnOf(req, &v, sent, time.Now())
	return v, err
}

// Admitted is Wait for a caller that only wants to know whether it may go on. A denial is a
// *limit.DeniedError.
func (c Caller) Admitted(ctx context.Context) error {
	check := c.Check
	c.Check = func(ctx context.Context, req limit.Request) (limit.Verdict, error) {
		v, err := check(ctx, req)
		if err == nil && untilEnd(ctx) <= 0 { // on_failure has answered, for want of time
			err = context.DeadlineExceeded
		}
		return v, err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	v, err := c.Wait(ctx)
	if err == nil && !v.Allowed {
		return &limit.DeniedError{Verdict: v}
	}
	return err
}

// forever is longer than any wait that a verdict can have, by less than what a
// time.Duration holds.
const forever = time.Duration(1<<63 - 1)

// untilEnd is the time that ctx leaves.
func untilEnd(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return forever
}

// awaitTurn waits the verdict's delay out; the verdict is then one of that moment.
func (c *Caller) awaitTurn(ctx context.Context, v *limit.Verdict) error {
	if v.Delay > untilEnd(ctx) {
		return context.DeadlineExceeded
	}
	if err := c.Sleep(ctx, v.Delay); err != nil {
		return err
	}
	Advance(v, v.Delay)
	return nil
}

// Advance lets time pass for a verdict, and for its limits, which must be the caller's alone.
func Advance(v *limit.Verdict, d time.Duration) {
	v.Delay = max(v.Delay-d, 0)
	v.ResetAfter = max(v.ResetAfter-d, 0)
	limits := v.Limits()
	for i := range limits {
		Advance(&limits[i], d)
	}
}
