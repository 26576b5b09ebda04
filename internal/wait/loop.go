package wait

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// MostOpen is how many open requests a client of other nodes may have.
	MostOpen = 32

	firstBackoff = 100 * time.Millisecond
	lastBackoff  = time.Second
)

// A Loop has the callers of one process ask an [Acquirer] until they are served. Only Acquirer is required.
// A Loop is safe for concurrent use, and must not be copied.
type Loop struct {
	Acquirer Acquirer
	// Now and Sleep are the Acquirer's time. Deadlines are always in real time, like those of contexts.
	Now   func() time.Time
	Sleep func(context.Context, time.Duration) error // says what has ended it too soon
	// SitsOut reports whether a request that has failed with an error is repeated. If it is nil, every error ends the wait.
	SitsOut func(error) bool
	// MostOpen bounds the open requests. Zero means no bound.
	MostOpen int

	mu     sync.Mutex
	queues map[queueKey]*queue
	open   int
}

// Wait returns once w is allowed and its turn has come. If waiting is of no use, it returns a denial without an error, or
// context.DeadlineExceeded if a turn in a leaky bucket would come too late. With an error, the verdict is the last one.
//
// Wait sets the Ticket and IsOpen of w. Its MaxWait counts from now, and the deadline of ctx applies too.
func (l *Loop) Wait(ctx context.Context, w Waiter) (Answer, error) {
	if err := ctx.Err(); err != nil {
		return Answer{}, err
	}
	c := newCaller(ctx, w)
	answer, err := l.untilDecided(ctx, c)
	if err == nil && answer.Verdict.Allowed {
		err = l.awaitTurn(ctx, &answer.Verdict)
	}
	if err == nil && c.missesTurn(&answer.Verdict) {
		err = context.DeadlineExceeded
	}
	if err != nil {
		answer.Hold.Settle(0)
		answer.Slots.Settle(0)
		return Answer{Verdict: answer.Verdict}, err
	}
	return answer, nil
}

// WaitFor is Wait for a single request. If the request has Holds, they get the hold.
func (l *Loop) WaitFor(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	holds := req.Holds
	req.Holds = nil
	req.AsRuled = true                                                      // as in a check
	fallsBack := req.Limit != nil && req.Limit.OnFailure == limit.FailAllow // FailLocal is also the default
	answer, err := l.Wait(ctx, Waiter{Checks: []limit.Request{req}, Holds: holds != nil, FallsBack: fallsBack})
	if holds == nil {
		return answer.Verdict, err
	}
	return holds.Collect(answer.Hold, answer.Verdict, err)
}

// Admit is WaitFor for a caller that only wants to know whether it may go on. A denial is a *limit.DeniedError.
func (l *Loop) Admit(ctx context.Context, req limit.Request) error {
	v, err := l.WaitFor(ctx, req)
	if err == nil && !v.Allowed {
		return &limit.DeniedError{Verdict: v}
	}
	return err
}

// untilDecided returns an answer that is allowed or final.
func (l *Loop) untilDecided(ctx context.Context, c *caller) (last Answer, _ error) {
	l.join(c)
	defer l.leave(c)
	if denial, mayAsk := l.awaitRelease(ctx, c); !mayAsk {
		return Answer{Verdict: denial}, ctx.Err()
	}
	backoff := firstBackoff
	for {
		answer, err := l.ask(ctx, c)
		if err != nil {
			if err := l.sitOut(ctx, c, err, backoff); err != nil {
				return last, err
			}
			backoff = min(2*backoff, lastBackoff)
			continue
		}
		if answer.Verdict.Allowed || answer.IsFinal {
			return answer, nil
		}
		last = answer
		backoff = firstBackoff
		if !c.waiter.IsOpen && l.hasRoomToOpen() {
			continue // only an open request is woken, and withdraws its claim if the caller gives up
		}
		if err := l.sleep(ctx, answer.RetryIn); err != nil {
			return last, err
		}
	}
}

// ask sends one request.
func (l *Loop) ask(ctx context.Context, c *caller) (Answer, error) {
	c.waiter.MaxWait = c.maxWait(time.Now())
	l.beginRequest(c)
	if c.waiter.IsOpen {
		defer l.closeRequest()
	}
	answer, err := l.Acquirer.Acquire(ctx, c.request(time.Now()))
	if err == nil {
		l.learn(c, &answer)
		c.waiter.Ticket = answer.Ticket
	}
	return answer, err
}

// sitOut sleeps after a failed request, or returns the error that ends the wait.
func (l *Loop) sitOut(ctx context.Context, c *caller, failure error, backoff time.Duration) error {
	if l.SitsOut == nil || !l.SitsOut(failure) {
		return failure
	}
	err := l.sleep(ctx, backoff/2+rand.N(backoff/2))
	if err == nil && c.maxWait(time.Now()) < 0 {
		err = context.DeadlineExceeded
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", err, failure)
	}
	return err
}

// awaitTurn waits the verdict's delay out; the verdict is then one of that moment.
func (l *Loop) awaitTurn(ctx context.Context, v *limit.Verdict) error {
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && v.Delay >= time.Until(deadline) {
		return context.DeadlineExceeded
	}
	if err := l.sleep(ctx, v.Delay); err != nil {
		return err
	}
	Advance(v, v.Delay)
	return nil
}

func (l *Loop) sleep(ctx context.Context, d time.Duration) error {
	switch {
	case d <= 0:
		return ctx.Err()
	case l.Sleep == nil:
		return timing.Sleep(ctx, d)
	}
	return l.Sleep(ctx, d)
}

func (l *Loop) now() time.Time {
	if l.Now == nil {
		return time.Now()
	}
	return l.Now()
}

// beginRequest notes what the caller knows when it sends a request, and decides whether the request is open.
func (l *Loop) beginRequest(c *caller) {
	c.sent = l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	c.narrowings = c.queue.narrowings
	expectsToWait := c.isDenied || c.queue.isContended
	c.waiter.IsOpen = expectsToWait && (l.MostOpen == 0 || l.open < l.MostOpen)
	if c.waiter.IsOpen {
		l.open++
	}
}

func (l *Loop) hasRoomToOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.MostOpen == 0 || l.open < l.MostOpen
}

func (l *Loop) closeRequest() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open--
}
