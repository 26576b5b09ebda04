package driver

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestOnlyChecksBeyondAStoresLimitSkipTheReplica(t *testing.T) {
	for _, c := range []struct {
		durability  limit.Durability
		mode        algorithm.Mode
		cost, count int64
		want        bool
	}{
		{limit.DurabilityAuto, algorithm.Take, 1, 3, false},
		{limit.DurabilityAuto, algorithm.Take, 1, 4, true},
		{limit.DurabilityAuto, algorithm.Take, 5, 7, false}, // it has used up the limit
		{limit.DurabilityAuto, algorithm.Refund, 1, 9, false},
		{limit.DurabilitySync, algorithm.Take, 1, 9, false},
	} {
		rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Window: time.Hour, Durability: c.durability})
		if err != nil {
			t.Fatal(err)
		}
		call := owner.Call{Charge: algorithm.Charge{Rule: rule.CountingToward(3), Mode: c.mode, Cost: c.cost}}
		if got := isBeyondNominal(&call, &limit.Verdict{Remaining: limit.MaxLimit - c.count}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
