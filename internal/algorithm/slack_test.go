package algorithm

import (
	"math"
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func TestSlack(t *testing.T) {
	for name, tt := range map[string]struct {
		spec         limit.Spec
		slack, tight int64
	}{
		"2 per hour":       {limit.Spec{Limit: 2, Window: time.Hour}, 0, 0},
		"5 per minute":     {limit.Spec{Limit: 5, Window: time.Minute}, 0, 0},
		"11 per minute":    {limit.Spec{Limit: 11, Window: time.Minute}, 0, 0},
		"12 per minute":    {limit.Spec{Limit: 12, Window: time.Minute}, 1, 0},
		"60 per minute":    {limit.Spec{Limit: 60, Window: time.Minute}, 5, 0},
		"10 per second":    {limit.Spec{Limit: 10, Window: time.Second}, 50, 0},
		"99 per hour":      {limit.Spec{Limit: 99, Window: time.Hour}, 0, 0},
		"1,000 per hour":   {limit.Spec{Limit: 1000, Window: time.Hour}, 10, 10},
		"nothing":          {limit.Spec{Window: time.Second}, 0, 0},
		"the highest rate": {limit.Spec{Limit: limit.MaxLimit, Window: limit.MinWindow}, limit.MaxLimit, limit.MaxLimit / 100},
		"a small burst":    {limit.Spec{Algorithm: limit.TokenBucket, Limit: 600, Window: time.Minute, Burst: 3}, 50, 6},
		"a large burst":    {limit.Spec{Algorithm: limit.TokenBucket, Limit: 5, Window: time.Minute, Burst: 5000}, 0, 0},
		"a calendar day":   {limit.Spec{Algorithm: limit.FixedWindow, Limit: 1_000_000, Calendar: limit.CalendarDay}, 10_000, 10_000},
		"a region's share": {limit.Spec{Limit: 2400, Window: time.Minute, Scope: limit.ScopeGlobal, Elsewhere: limit.Part{Limit: 1800, Capacity: 1800}}, 6, 6},
		"a global limit":   {limit.Spec{Limit: 90, Window: 10 * time.Second, Scope: limit.ScopeGlobal}, 0, 0},
		"a raised limit":   {limit.Spec{Limit: 60, Window: time.Minute, Nominal: limit.Nominal{Valid: true, Limit: 5}}, 5, 0},
		"concurrency":      {limit.Spec{Algorithm: limit.Concurrency, Limit: 1000, Window: time.Second}, -1, -1},
		"sync":             {limit.Spec{Limit: 1000, Window: time.Second, Durability: limit.DurabilitySync}, 0, 0},
		"disk":             {limit.Spec{Limit: 1000, Window: time.Second, Durability: limit.DurabilityDisk}, 0, 0},
		"none":             {limit.Spec{Limit: 1000, Window: time.Second, Durability: limit.DurabilityNone}, -1, -1},
		"async":            {limit.Spec{Limit: 1000, Window: time.Second, Durability: limit.DurabilityAsync}, math.MaxInt64, math.MaxInt64},
	} {
		if slack, tight := Slack(tt.spec), TightSlack(tt.spec); slack != tt.slack || tight != tt.tight {
			t.Errorf("%s: Slack is %d and TightSlack is %d; want %d and %d", name, slack, tight, tt.slack, tt.tight)
		}
	}
}

func TestLawSlackIsExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		maxUnits := rapid.Int64Range(0, limit.MaxLimit).Draw(t, "limit")
		longest := rapid.SampledFrom([]time.Duration{10 * time.Second, time.Hour, limit.MaxWindow}).Draw(t, "longest")
		window := rapid.Int64Range(int64(limit.MinWindow), int64(longest)).Draw(t, "window")

		inFiveSeconds := new(big.Int).Mul(big.NewInt(maxUnits), big.NewInt(5e9))
		inFiveSeconds.Quo(inFiveSeconds, big.NewInt(window))
		want := int64(limit.MaxLimit)
		if inFiveSeconds.Cmp(big.NewInt(want)) < 0 {
			want = max(maxUnits/100, inFiveSeconds.Int64())
		}
		if got := Slack((limit.Spec{Limit: maxUnits, Window: time.Duration(window)})); got != want {
			t.Fatalf("the slack is %d, want %d", got, want)
		}
	})
}

func TestLawAGlobalRuleHasASlackOfOnePercent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		whole, err := NewRule(limit.Spec{
			Algorithm: rapid.SampledFrom([]limit.Algorithm{limit.TokenBucket, limit.FixedWindow, limit.SlidingWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter}).Draw(t, "algorithm"),
			Limit:     rapid.Int64Range(1, 10_000).Draw(t, "limit"),
			Window:    rapid.SampledFrom([]time.Duration{time.Second, time.Minute, time.Hour}).Draw(t, "window"),
			Scope:     limit.ScopeGlobal,
		})
		if err != nil {
			t.Fatal(err)
		}
		own := whole.PartOf(0, rapid.Int64Range(0, 10).Draw(t, "weight"), 10)
		part := whole.WithPart(own)

		// The owner computes the slack from the rule that arrives with a call, whichever version has sent it.
		sent, err := ParseSpec(EncodeSpec(part.Spec))
		if err != nil {
			t.Fatal(err)
		}
		for name, tt := range map[string]struct {
			spec  limit.Spec
			limit int64
		}{
			"the whole rule":        {whole.Spec, whole.Limit},
			"a share":               {part.Spec, own.Limit},
			"a share that was sent": {sent, own.Limit},
			"a stored share":        {part.Stored().Spec, own.Limit},
			"a compatible share":    {part.Compatible().Spec, own.Limit},
		} {
			if slack := Slack(tt.spec); slack != tt.limit/100 {
				t.Errorf("%s has a limit of %d and a slack of %d", name, tt.limit, slack)
			}
		}
		if slack := Slack(part.WithOverdraft().Spec); slack > whole.Limit/100 {
			t.Errorf("a share with an overdraft has a slack of %d", slack)
		}
	})
}

func TestAGlobalRuleKeepsItsOwnDurability(t *testing.T) {
	for durability, want := range map[limit.Durability]int64{limit.DurabilitySync: 0, limit.DurabilityDisk: 0, limit.DurabilityNone: -1, limit.DurabilityAsync: math.MaxInt64} {
		spec := limit.Spec{Limit: 1000, Window: time.Second, Scope: limit.ScopeGlobal, Durability: durability}
		if slack := Slack(spec); slack != want {
			t.Errorf("%v: the slack is %d, want %d", durability, slack, want)
		}
	}
}

func TestABlockHasNoSlack(t *testing.T) {
	r, err := NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.SetBlockFor(time.Second); err != nil {
		t.Fatal(err)
	}
	if slack := Slack(r.Block().Spec); slack != 0 {
		t.Errorf("the slack is %d", slack)
	}
}
