package wait

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestWhatIsInUseIsAskedForAgain(t *testing.T) {
	var pauses []time.Duration
	v, err := Caller{
		Check: func(context.Context, limit.Request) (limit.Verdict, error) {
			if len(pauses) == 6 {
				return limit.Verdict{Allowed: true}, nil
			}
			return limit.Verdict{Reason: limit.InUse, Rule: &limit.Rule{}}, nil
		},
		Sleep: func(_ context.Context, d time.Duration) error { pauses = append(pauses, d); return nil },
	}.Wait(t.Context())
	if got := fmt.Sprint(pauses); !v.Allowed || err != nil || got != "[50ms 100ms 200ms 200ms 200ms 200ms]" {
		t.Errorf("allowed is %v after %s, %v", v.Allowed, got, err)
	}
}

func TestAPlainWaitForASlotIsAnError(t *testing.T) {
	slots := &limit.CallerLimit{Name: "jobs", Algorithm: limit.Concurrency, Limit: 2}
	allow := func(context.Context, limit.Request) (limit.Verdict, error) { return limit.Verdict{Allowed: true}, nil }
	for _, holds := range []*limit.Holds{nil, new(limit.Holds)} {
		_, err := Caller{Request: limit.Request{Key: "k", Limit: slots, Holds: holds}, Check: allow}.Wait(t.Context())
		if (err != nil) != (holds == nil) {
			t.Errorf("with the holds %v, the error is %v", holds, err)
		}
	}
}
