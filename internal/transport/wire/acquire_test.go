package wire

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

func fullAcquire() Acquire {
	checks := []limit.Request{{Key: "a", Estimate: 7, AsRuled: true}, {Key: "b", Cost: 2, AsRuled: true}}
	return Acquire{
		Waiter: wait.Waiter{Checks: checks, Cost: free.Cost, Holds: true, SplitsHold: true, Priority: -3, MaxWait: -1, FallsBack: true, IsOpen: true, Ticket: "t"},
		TTL:    time.Second, Session: "s", HoldNumber: 1, SlotsNumber: 2,
	}
}

func fullAcquired() Acquired {
	pace := wait.Pace{Unit: 3, Burst: 4, IsPerCall: true}
	return Acquired{
		Answer: wait.Answer{Verdict: limit.Verdict{Allowed: true, Owner: 9}, IsFinal: true, Ticket: "t", Width: 2, RetryIn: time.Second, Pace: pace},
		Held:   AcquiredHold{ID: "id"}, HeldSlots: AcquiredHold{Number: 5}, AtOwner: true,
	}
}

func TestWaitersAndTheirAnswersArrive(t *testing.T) {
	sent := fullAcquire()
	got, checks, err := ReadAcquire(string(AppendAcquire(nil, &sent)))
	for _, c := range checks {
		got.Checks = append(got.Checks, c.Request)
	}
	if err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("%+v, %v", got, err)
	}
	answered := fullAcquired()
	answer, err := ReadAcquired(string(AppendAcquired(nil, &answered, time.Time{})))
	if err != nil || !reflect.DeepEqual(answer, answered) {
		t.Errorf("%+v, %v", answer, err)
	}
}

// Any message about waiting is read, or refused as invalid input.
func FuzzReadWaiting(f *testing.F) {
	f.Add(string(AppendAcquire(nil, new(fullAcquire()))))
	f.Add(string(AppendAcquired(nil, new(fullAcquired()), time.Time{})))
	f.Add(string(AppendPause(nil, fullAcquire().Checks, time.Minute)))
	f.Fuzz(func(t *testing.T, s string) {
		_, _ = ReadAcquired(s)
		_, _, acquireErr := ReadAcquire(s)
		_, _, pauseErr := ReadPause(s)
		for _, err := range []error{acquireErr, pauseErr} {
			if _, ok := errors.AsType[*limit.InputError](err); err != nil && !ok {
				t.Fatalf("%v is no input error", err)
			}
		}
	})
}
