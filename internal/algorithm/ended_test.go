package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestAnEndedWindowCountsOnlyAtTheEndOfAWindow(t *testing.T) {
	const milli = time.Millisecond
	end := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	for name, tt := range map[string]struct {
		window         time.Duration
		sent, received time.Duration // after the end, by each node's clock
		wait           time.Duration
	}{
		"the receiver is behind":      {time.Minute, 5 * milli, -900 * milli, 900 * milli},
		"the clocks agree":            {time.Minute, 5 * milli, 6 * milli, 0},
		"the copy is delayed":         {time.Minute, 5 * milli, 31 * time.Second, 0},
		"a short window":              {time.Second, 5 * milli, -90 * milli, 90 * milli},
		"a short window, and a delay": {time.Second, 5 * milli, 520 * milli, 0},
	} {
		t.Run(name, func(t *testing.T) {
			rule, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: tt.window})
			if err != nil {
				t.Fatal(err)
			}
			usedUp, _ := rule.Take(State{}, end-1, 1)
			shipped, ok := rule.ShipEnded(usedUp, end+int64(tt.sent))
			if !ok {
				t.Fatal("the window is not shipped")
			}
			now := end + int64(tt.received)
			if v := rule.Peek(rule.Receive(shipped, now), now, 1); v.RetryAfter != tt.wait {
				t.Errorf("the client waits for %v, want %v", v.RetryAfter, tt.wait)
			}
		})
	}
}
