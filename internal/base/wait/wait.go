// Package wait has a caller wait until its request is admitted. Nodes and clients share it.
package wait

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// CheckFunc decides a request.
type CheckFunc func(context.Context, limit.Request) (limit.Verdict, error)

// Caller is the way in which one request is checked and waited for.
type Caller struct {
	Request limit.Request
	Check   CheckFunc
	Sleep   func(time.Duration) error // says what has ended it too soon
	Retries Budget                    // nil: there may be any number
	Lines   *Lines                    // nil: callers are served in no particular order, and the turns of those who give up stay unused
	// BacksOff spreads the retries of a caller that waits alone, more with each denial. Set it if there may be
	// any number of processes, whose Lines know nothing of each other.
	BacksOff bool

	turn Turn // of the latest check
}

// Budget bounds retries. One that was admitted, or never made, is given back.
type Budget interface {
	Spend() bool
	GiveBack()
}

type unbounded struct{}

func (unbounded) Spend() bool { return true }
func (unbounded) GiveBack()   {}

// Wait checks until the request is admitted and its turn has come. It returns a denial, without an
// error, as soon as waiting is of no use. With an error the verdict is the last one. If the turn
// would come too late for the deadline of ctx, the error is context.DeadlineExceeded.
func (c Caller) Wait(ctx context.Context) (limit.Verdict, error) {
	if c.Retries == nil {
		c.Retries = unbounded{}
	}
	v, err := c.untilAllowed(ctx)
	if err == nil && v.Allowed && v.Delay > 0 {
		err = c.awaitTurn(ctx, &v)
	}
	if err != nil && c.Lines != nil {
		c.Lines.turns.GiveBack(&c.Request, c.turn, time.Now())
	}
	return v, err
}

// untilAllowed is Wait without the verdict's delay.
func (c *Caller) untilAllowed(ctx context.Context) (last limit.Verdict, _ error) {
	place := c.Lines.placeFor(&c.Request)
	defer place.leave(&last)
	isBehind := place.joinExisting()
	for retries := 0; ; {
		if isBehind {
			if denial, reached, err := place.awaitFront(ctx); !reached {
				return denial, err
			}
		}
		v, err := c.checkInTime(ctx)
		if v.Allowed && retries > 0 {
			c.Retries.GiveBack()
		}
		if err != nil || v.Allowed {
			return v, err
		}
		pause, jitter, helps := c.untilRetry(ctx, &v, retries)
		if !helps {
			return v, nil
		}
		isFirst, hasFollowers := place.denied(&v)
		isBehind = !isFirst
		if isBehind {
			continue
		}
		if v.HasWait() && (hasFollowers || !c.BacksOff) {
			jitter = min(jitter, pause/10, maxLineJitter)
		}
		if !c.Retries.Spend() {
			return v, nil
		}
		if err := c.Sleep(pause + rand.N(jitter+1)); err != nil {
			c.Retries.GiveBack()
			return v, err
		}
		retries++
	}
}

// checkInTime checks the request without taking a turn that comes too late. Waiting would not bring that turn
// any closer.
func (c *Caller) checkInTime(ctx context.Context) (limit.Verdict, error) {
	req := c.Request
	LimitDelay(ctx, &req)
	v, err := c.takeTurn(ctx, &req)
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

const (
	minPause  = time.Millisecond // a denial without a time must not be asked again in a loop
	maxSpread = 10 * time.Second // as that of Retry-After

	// maxLineJitter gives the lines of all processes a similar chance, and leaves little quota unused.
	maxLineJitter = 100 * time.Millisecond

	// Nobody knows when running requests end. Most do soon; for the others the pause doubles.
	firstInUsePause = 100 * time.Millisecond
	lastInUsePause  = time.Second

	// A free slot stays unused until the next retry, so the first caller of a line retries sooner. Its pause grows to
	// about a quarter of the time that it has waited.
	firstLinePause  = 5 * time.Millisecond
	linePauseGrowth = 1.25
)

// untilRetry returns how long to sleep after a denial, the most random time to add, and whether a retry can help.
func (c *Caller) untilRetry(ctx context.Context, v *limit.Verdict, denials int) (pause, jitter time.Duration, helps bool) {
	base := max(v.RetryAfter, minPause)
	most := spread(base, denials)
	switch {
	case v.Reason == limit.TurnTooLate: // the caller has said how long it is willing to wait
		return 0, 0, false
	case v.HasWait():
	case v.Reason.WaitsForHolds():
		base, most = c.inUsePause(denials)
	default:
		return 0, 0, false
	}
	room := untilEnd(ctx) - base
	if room <= 0 {
		return 0, 0, false
	}
	if v.Rule != nil && !v.Rule.Jitter {
		return base, 0, true
	}
	return base, min(most, room/2), true // the other half is for the answer
}

// inUsePause returns the pause of a caller that waits for running requests to end, and the most random time to add.
//
// A hold that ends does not wake a caller of its own process. That process would keep the slot for as long as it has
// callers, and the callers of other processes would never get it.
func (c *Caller) inUsePause(denials int) (pause, jitter time.Duration) {
	if c.Lines == nil || c.BacksOff {
		pause = min(spread(firstInUsePause, denials), lastInUsePause)
		return pause, pause
	}
	grown := float64(firstLinePause) * math.Pow(linePauseGrowth, float64(denials))
	pause = time.Duration(min(grown, float64(lastInUsePause)))
	return pause, pause / 10
}

// spread is min(base·2^denials, 10 s).
func spread(base time.Duration, denials int) time.Duration {
	if base >= maxSpread>>min(denials, 62) {
		return maxSpread
	}
	return base << denials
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
	if err := c.Sleep(v.Delay); err != nil {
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

// Sleep returns the context's error if that ends first.
func Sleep(ctx context.Context, d time.Duration) error { return SleepUnless(ctx, d, nil, nil) }

// SleepUnless is Sleep, and returns errClosed as soon as closed is.
func SleepUnless(ctx context.Context, d time.Duration, closed <-chan struct{}, errClosed error) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-closed:
		return errClosed
	}
}
