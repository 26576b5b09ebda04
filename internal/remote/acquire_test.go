package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// modelCall waits for a slot, 300 of 1,000 tokens, and one of 10 requests.
func modelCall() wait.Waiter {
	return wait.Waiter{Cost: 300, Holds: true, Checks: []limit.Request{
		{Key: "model", Limit: &limit.CallerLimit{Name: "slots", Algorithm: limit.Concurrency, Limit: 1}},
		{Key: "model", Limit: &limit.CallerLimit{Name: "tokens", Limit: 1000, Window: time.Hour, Estimate: 50}},
		{Key: "model", Limit: &limit.CallerLimit{Name: "requests", Limit: 10, Window: time.Hour}},
	}}
}

func (f *fixture) wait(w wait.Waiter) (wait.Answer, error) {
	loop := wait.Loop{Acquirer: f.Checker, SitsOut: requests.IsOutage}
	return loop.Wait(f.t.Context(), w)
}

func (f *fixture) acquire(w wait.Waiter) wait.Answer {
	f.t.Helper()
	answer, err := f.wait(w)
	if err != nil || !answer.Verdict.Allowed {
		f.t.Fatalf("%+v, %v", answer, err)
	}
	return answer
}

// left returns what the server has left of each limit of modelCall, and how much is held.
func (f *fixture) left() (text string) {
	time.Sleep(10 * time.Millisecond) // for settles
	for _, check := range modelCall().Checks {
		check.Peek = true
		v, err := f.node.Check(f.t.Context(), check)
		if err != nil {
			f.t.Fatal(err)
		}
		text += fmt.Sprintf("%d+%d ", v.Remaining, v.InUse)
	}
	return text
}

func TestTheHoldsOfAGroupSurviveARestart(t *testing.T) {
	for _, splits := range []bool{false, true} {
		bubble.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			w := modelCall()
			w.SplitsHold = splits
			answer := f.acquire(w)
			time.Sleep(10 * time.Second)
			expect(t, "without renewals", f.left(), "0+1 700+300 9+0 ")
			for range 2 {
				f.stop()
				f.start()
				expect(t, "after a restart", f.left(), "0+1 700+300 9+0 ")
			}
			if splits {
				answer.Slots.Settle(0)
				expect(t, "without the slot", f.left(), "1+0 700+300 9+0 ")
			}
			answer.Hold.Settle(120)
			expect(t, "at the end", f.left(), "1+0 880+0 9+0 ")
		})
	}
}

func TestAGroupThatIsSettledDuringAnOutageIsCharged(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		answer := f.acquire(modelCall())
		f.stop()
		answer.Hold.Settle(120)
		f.start()
		expect(t, "after the restart", f.left(), "1+0 880+0 9+0 ")
	})
}

func TestAWaiterIsCountedAloneOnlyIfItAsksForThat(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		w := modelCall()
		w.MaxWait = 5 * time.Second
		if answer, err := f.wait(w); !errors.Is(err, context.DeadlineExceeded) || f.local.running() != nil {
			t.Errorf("%+v, %v", answer, err)
		}

		w.FallsBack = true
		first := f.acquire(w)
		time.AfterFunc(time.Second, func() { first.Hold.Settle(0) })
		began := time.Now()
		f.acquire(w)
		expect(t, "the second waits for the slot", time.Since(began) >= time.Second, true)

		var starting sync.WaitGroup
		defer starting.Wait()
		starting.Go(func() {
			time.Sleep(5 * time.Second)
			f.start()
		})
		f.acquire(modelCall())
		expect(t, "on the server", f.left(), "0+1 700+300 9+0 ")
	})
}

func TestAPauseReachesTheServers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		began := time.Now()
		if err := f.Pause(t.Context(), modelCall().Checks, 5*time.Second); err != nil {
			t.Fatal(err)
		}
		f.acquire(modelCall())
		expect(t, "the wait", time.Since(began).Round(time.Second), 5*time.Second)
	})
}
