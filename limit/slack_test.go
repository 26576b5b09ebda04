package limit

import (
	"math"
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestSlack(t *testing.T) {
	for name, tt := range map[string]struct {
		spec         Spec
		slack, tight int64
	}{
		"2 per hour":       {Spec{Limit: 2, Window: time.Hour}, 0, 0},
		"5 per minute":     {Spec{Limit: 5, Window: time.Minute}, 0, 0},
		"11 per minute":    {Spec{Limit: 11, Window: time.Minute}, 0, 0},
		"12 per minute":    {Spec{Limit: 12, Window: time.Minute}, 1, 0},
		"60 per minute":    {Spec{Limit: 60, Window: time.Minute}, 5, 0},
		"10 per second":    {Spec{Limit: 10, Window: time.Second}, 50, 0},
		"99 per hour":      {Spec{Limit: 99, Window: time.Hour}, 0, 0},
		"1,000 per hour":   {Spec{Limit: 1000, Window: time.Hour}, 10, 10},
		"nothing":          {Spec{Window: time.Second}, 0, 0},
		"the highest rate": {Spec{Limit: MaxLimit, Window: MinWindow}, MaxLimit, MaxLimit / 100},
		"a small burst":    {Spec{Algorithm: TokenBucket, Limit: 600, Window: time.Minute, Burst: 3}, 50, 6},
		"a large burst":    {Spec{Algorithm: TokenBucket, Limit: 5, Window: time.Minute, Burst: 5000}, 0, 0},
		"a calendar day":   {Spec{Algorithm: FixedWindow, Limit: 1_000_000, Calendar: CalendarDay}, 10_000, 10_000},
		"a region's share": {Spec{Limit: 2400, Window: time.Minute, Elsewhere: Part{1800, 1800}}, 50, 6},
		"a raised limit":   {Spec{Limit: 60, Window: time.Minute, Nominal: Nominal{Valid: true, Limit: 5}}, 5, 0},
		"concurrency":      {Spec{Algorithm: Concurrency, Limit: 1000, Window: time.Second}, -1, -1},
		"sync":             {Spec{Limit: 1000, Window: time.Second, Durability: DurabilitySync}, 0, 0},
		"disk":             {Spec{Limit: 1000, Window: time.Second, Durability: DurabilityDisk}, 0, 0},
		"none":             {Spec{Limit: 1000, Window: time.Second, Durability: DurabilityNone}, -1, -1},
		"async":            {Spec{Limit: 1000, Window: time.Second, Durability: DurabilityAsync}, math.MaxInt64, math.MaxInt64},
	} {
		if slack, tight := tt.spec.Slack(), tt.spec.TightSlack(); slack != tt.slack || tight != tt.tight {
			t.Errorf("%s: Slack is %d and TightSlack is %d; want %d and %d", name, slack, tight, tt.slack, tt.tight)
		}
	}
}

func TestLawSlackIsExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.Int64Range(0, MaxLimit).Draw(t, "limit")
		longest := rapid.SampledFrom([]time.Duration{10 * time.Second, time.Hour, MaxWindow}).Draw(t, "longest")
		window := rapid.Int64Range(int64(MinWindow), int64(longest)).Draw(t, "window")

		inFiveSeconds := new(big.Int).Mul(big.NewInt(limit), big.NewInt(5e9))
		inFiveSeconds.Quo(inFiveSeconds, big.NewInt(window))
		want := int64(MaxLimit)
		if inFiveSeconds.Cmp(big.NewInt(want)) < 0 {
			want = max(limit/100, inFiveSeconds.Int64())
		}
		if got := (Spec{Limit: limit, Window: time.Duration(window)}).Slack(); got != want {
			t.Fatalf("the slack is %d, want %d", got, want)
		}
	})
}

func TestABlockHasNoSlack(t *testing.T) {
	r, err := NewRule(Spec{Algorithm: TokenBucket, Limit: 10, Window: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.SetBlockFor(time.Second); err != nil {
		t.Fatal(err)
	}
	if slack := r.Block().Slack(); slack != 0 {
		t.Errorf("the slack is %d", slack)
	}
}
