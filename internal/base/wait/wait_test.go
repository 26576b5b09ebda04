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
		Sleep: func(d time.Duration) error { pauses = append(pauses, d); return nil },
	}.Wait(t.Context())
	if got := fmt.Sprint(pauses); !v.Allowed || err != nil || got != "[100ms 200ms 400ms 800ms 1s 1s]" {
		t.Errorf("allowed is %v after %s, %v", v.Allowed, got, err)
	}
	if pause, jitter, _ := new(Caller).untilRetry(t.Context(), &limit.Verdict{Reason: limit.InUse}, 1000); pause != time.Second || jitter != time.Second {
		t.Errorf("the longest pause is %v, plus up to %v", pause, jitter)
	}
}

func TestTheFirstOfALineRetriesRarelyDuringALongWait(t *testing.T) {
	caller := Caller{Lines: new(Lines)}
	for _, denials := range []int{25, 1000, 1 << 30} {
		pause, _ := caller.inUsePause(denials)
		if pause != time.Second {
			t.Errorf("the pause after %d denials is %v", denials, pause)
		}
	}
}
