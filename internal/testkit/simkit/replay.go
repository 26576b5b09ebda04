package simkit

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Use is one request: its time in Unix nanoseconds, and its cost.
type Use struct{ At, Cost int64 }

// Replay sends the uses, which must be in order of time, to one perfect counter. It returns how many units the
// counter admits, and how many the uses ask for.
//
// Replay what a run has admitted to see whether it kept the limit: admitted must equal total. Replay what a run
// was asked to see how much it could have admitted.
func Replay(rule *algorithm.Rule, uses []Use) (admitted, total int64) {
	var state algorithm.State
	for _, u := range uses {
		var v limit.Verdict
		state, v = rule.Take(state, u.At, u.Cost)
		if v.Allowed {
			admitted += u.Cost
		}
		total += u.Cost
	}
	return admitted, total
}

// Rules returns a rule for each algorithm that counts over time: token bucket, leaky bucket, fixed window, sliding
// window log and sliding window counter, in this order. Each admits capacity units at once, and delays nothing.
// Rules panics if the arguments are out of range.
func Rules(capacity int64, window time.Duration, scope limit.Scope) []*algorithm.Rule {
	var all []*algorithm.Rule
	for _, spec := range []limit.Spec{
		{Algorithm: limit.TokenBucket},
		{Algorithm: limit.LeakyBucket, Burst: capacity - 1, Police: true},
		{Algorithm: limit.FixedWindow},
		{Algorithm: limit.SlidingWindowLog},
		{Algorithm: limit.SlidingWindowCounter},
	} {
		spec.Limit = capacity
		spec.Window = window
		spec.Scope = scope
		rule, err := algorithm.NewRule(spec)
		if err != nil {
			panic(err)
		}
		all = append(all, rule)
	}
	return all
}
