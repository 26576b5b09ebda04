package algorithm

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Law: charges with their own windows count like a key whose first increment sets its expiry, whatever their rules'
// windows are, and also if the counter moves to another node.
func TestLawTheFirstRequestFixesTheEnd(t *testing.T) {
	var rules []*Rule
	for _, window := range []time.Duration{time.Second, time.Minute, time.Hour} {
		for _, size := range []int64{3, 5} {
			rule, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest, Limit: size, Window: window})
			if err != nil {
				t.Fatal(err)
			}
			rules = append(rules, rule)
		}
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		now, own := int64(1000*time.Hour), rules[0]
		var state State
		var count, end int64 // the model
		for step := range 100 {
			rule := rules[random.IntN(len(rules))]
			now += random.Int64N(int64(rules[random.IntN(len(rules))].Window) / 4)
			c := Charge{Cost: 1, Mode: []Mode{Take, Take, Take, Peek, Refund}[random.IntN(5)]}
			c.Window = rule.Window - time.Duration(random.Int64N(int64(rule.Window/5)))

			if now >= end {
				count = 0
			}
			want := limit.Verdict{Allowed: c.Mode == Refund || count < rule.Limit, Limit: rule.Limit}
			switch {
			case c.Mode == Refund:
				count = max(0, count-1)
			case !want.Allowed:
				want.RetryAfter = time.Duration(end - now)
			case c.Mode == Take:
				if count == 0 {
					end = now + int64(c.Window)
				}
				count++
			}
			want.Remaining = max(0, rule.Limit-count)
			if count > 0 {
				want.ResetAfter = time.Duration(end - now)
			}

			var got limit.Verdict
			if rule == own {
				rule.Apply(&c, &state, &got, now)
			} else if rule.ApplyCarried(own, &c, &state, &got, now) {
				own = rule
			}
			if got != want {
				t.Fatalf("seed %d, step %d: got %+v, want %+v", seed, step, got, want)
			}
			if random.IntN(4) == 0 {
				state = own.Receive(own.Ship(state, now), now)
			}
		}
	}
}
