package wait

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

type acquirerFunc func(context.Context, Waiter) (Answer, error)

func (f acquirerFunc) Acquire(ctx context.Context, w Waiter) (Answer, error)     { return f(ctx, w) }
func (acquirerFunc) Pause(context.Context, []limit.Request, time.Duration) error { return nil }

type outage struct{}

func (outage) Error() string     { return "no node answers" }
func (outage) Unavailable() bool { return true }

func TestACallerKeepsItsTicketThroughAnOutage(t *testing.T) {
	var sent []string
	loop := &Loop{SitsOut: requests.IsOutage, Sleep: func(context.Context, time.Duration) error { return nil }}
	loop.Acquirer = acquirerFunc(func(_ context.Context, w Waiter) (Answer, error) {
		sent = append(sent, fmt.Sprintf("%s/%v", w.Ticket, w.IsOpen))
		switch len(sent) {
		case 1, 3:
			return Answer{}, outage{}
		case 2:
			return Answer{Ticket: "mine"}, nil
		}
		return Answer{Verdict: limit.Verdict{Allowed: true}}, nil
	})
	err := loop.Admit(t.Context(), limit.Request{Key: "k"})
	if got := fmt.Sprint(sent); err != nil || got != "[/false /false mine/true mine/true]" || len(loop.queues) != 0 {
		t.Errorf("got %v after %s, with %d queues left", err, got, len(loop.queues))
	}
}

func TestADeadlineInAnOutageNamesTheCause(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		loop := &Loop{SitsOut: requests.IsOutage, Acquirer: acquirerFunc(func(context.Context, Waiter) (Answer, error) { return Answer{}, outage{} })}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := loop.Admit(ctx, limit.Request{Key: "k"})
		if ctx.Err() == nil || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, outage{}) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOpenRequestsAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var open atomic.Int64
		loop := &Loop{MostOpen: 3, Acquirer: acquirerFunc(func(ctx context.Context, w Waiter) (Answer, error) {
			if w.IsOpen {
				open.Add(1)
				<-ctx.Done()
			}
			return Answer{Ticket: "mine", RetryIn: time.Second}, ctx.Err()
		})}
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for key := range 10 {
			all.Go(func() { loop.Admit(ctx, limit.Request{Key: fmt.Sprint(key)}) })
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if open.Load() != 3 {
			t.Errorf("%d requests are open", open.Load())
		}
		cancel()
		all.Wait()
	})
}

type costRecorder []int64

func (r *costRecorder) Settle(cost int64) { *r = append(*r, cost) }

func TestACallerThatHasGoneKeepsNoHold(t *testing.T) {
	var settled costRecorder
	ctx, cancel := context.WithCancel(t.Context())
	loop := &Loop{Acquirer: acquirerFunc(func(context.Context, Waiter) (Answer, error) {
		cancel()
		hold := limit.NewHold(&settled)
		return Answer{Verdict: limit.Verdict{Allowed: true}, Hold: &hold, Slots: &hold}, nil
	})}
	answer, err := loop.Wait(ctx, Waiter{Checks: []limit.Request{{Key: "k"}}})
	if !errors.Is(err, context.Canceled) || answer.Hold != nil || fmt.Sprint(settled) != "[0 0]" {
		t.Errorf("got %v, and the holds are settled at %v", err, settled)
	}
}

func TestTheLeastWaitFollowsWhatTheLimitCounts(t *testing.T) {
	now := time.Unix(1e9, 0)
	for isPerCall, want := range map[bool]time.Duration{false: 2999 * time.Second, true: 2 * time.Second} {
		q := &queue{retryAt: now.Add(time.Second), denial: Answer{Pace: Pace{Unit: time.Second, Burst: 2, IsPerCall: isPerCall}}}
		if got := q.leastWait(now, 3, 3000); got != want {
			t.Errorf("per call %t: three calls of 1,000 units need %v, want %v", isPerCall, got, want)
		}
	}
}
