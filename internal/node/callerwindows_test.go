package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// until returns a request for a limit of 3 whose window ends at the given time.
func until(key string, end time.Time) limit.Request {
	return limit.Request{Key: key, Limit: &limit.CallerLimit{
		Name: "daily", Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest, Limit: 3,
		Window: time.Until(end).Truncate(time.Millisecond), Durability: limit.DurabilitySync,
	}}
}

// allowedUntil checks ten keys 120 times each, with a different window every time.
func allowedUntil(t *testing.T, nodes []*Node, end time.Time) (allowed int) {
	t.Helper()
	for i := range 1200 {
		if check(t, nodes[i%len(nodes)], until(fmt.Sprint(i%10), end)).Allowed {
			allowed++
		}
		time.Sleep(time.Millisecond)
	}
	return allowed
}

func TestCallerWindowThatVaries(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, monthlyRules)
		var nodes []*Node
		for i := range 3 {
			nodes = append(nodes, start(t, m.config(t, i, set)))
		}
		settle(t, nodes...)
		end := time.Now().Add(50*time.Minute + 7*time.Second)
		if got := allowedUntil(t, nodes, end); got != 30 {
			t.Errorf("%d requests were allowed, want 30", got)
		}
		expect := func(step string, v limit.Verdict, remaining int64, end time.Time) {
			t.Helper()
			if v.Remaining != remaining || (v.ResetAfter-time.Until(end)).Abs() > 100*time.Millisecond {
				t.Errorf("%s: %+v, want %d for %v", step, v, remaining, time.Until(end))
			}
		}
		ends := map[string]time.Time{}
		for i := range 10 {
			key := fmt.Sprint(i)
			v, err := nodes[0].Refund(t.Context(), until(key, time.Now().Add(time.Second)))
			if err != nil {
				t.Fatal(err)
			}
			expect("refund", v, 1, end)
			expect("a longer window", check(t, nodes[1], until(key, end.Add(100*time.Hour))), 0, end)
			if _, err := nodes[2].Reset(t.Context(), until(key, end), ""); err != nil {
				t.Fatal(err)
			}
			ends[key] = time.Now().Add(time.Duration(1+i*i) * 101 * time.Second)
			expect("after a reset", check(t, nodes[0], until(key, ends[key])), 2, ends[key])
		}
		stop(t, nodes[0])
		defer stop(t, nodes[1:]...)
		settle(t, nodes[1:]...)
		for key, keyEnd := range ends {
			expect("after a hand-over", check(t, nodes[1], until(key, end)), 1, keyEnd)
		}
	})
}
