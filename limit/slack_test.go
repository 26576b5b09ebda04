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
		"a region's share": {Spec{Limit: 2400, Window: time.Minute, Scope: ScopeGlobal, Elsewhere: Part{1800, 1800}}, 6, 6},
		"a global limit":   {Spec{Limit: 90, Window: 10 * time.Second, Scope: ScopeGlobal}, 0, 0},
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

func TestLawAGlobalRuleHasASlackOfOnePercent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		whole, err := NewRule(Spec{
			Algorithm: rapid.SampledFrom([]Algorithm{TokenBucket, FixedWindow, SlidingWindow, SlidingWindowLog, SlidingWindowCounter}).Draw(t, "algorithm"),
			Limit:     rapid.Int64Range(1, 10_000).Draw(t, "limit"),
			Window:    rapid.SampledFrom([]time.Duration{time.Second, time.Minute, time.Hour}).Draw(t, "window"),
			Scope:     ScopeGlobal,
		})
		if err != nil {
			t.Fatal(err)
		}
		own := whole.PartOf(0, rapid.Int64Range(0, 10).Draw(t, "weight"), 10)
		part := whole.WithPart(own)

		// The owner computes the slack from the rule that arrives with a call, whichever version has sent it.
		sent, err := ParseSpec(part.Encode())
		if err != nil {
			t.Fatal(err)
		}
		for name, tt := range map[string]struct {
			spec  Spec
			limit int64
		}{
			"the whole rule":        {whole.Spec, whole.Limit},
			"a share":               {part.Spec, own.Limit},
			"a share that was sent": {sent, own.Limit},
			"a stored share":        {part.Stored().Spec, own.Limit},
			"a compatible share":    {part.Compatible().Spec, own.Limit},
			"a share for old nodes": {part.ForOlderNodes().Spec, own.Limit},
		} {
			if slack := tt.spec.Slack(); slack != tt.limit/100 {
				t.Errorf("%s has a limit of %d and a slack of %d", name, tt.limit, slack)
			}
		}
		if slack := part.WithOverdraft().Slack(); slack > whole.Limit/100 {
			t.Errorf("a share with an overdraft has a slack of %d", slack)
		}
	})
}

func TestAGlobalRuleKeepsItsOwnDurability(t *testing.T) {
	for durability, want := range map[Durability]int64{DurabilitySync: 0, DurabilityDisk: 0, DurabilityNone: -1, DurabilityAsync: math.MaxInt64} {
		spec := Spec{Limit: 1000, Window: time.Second, Scope: ScopeGlobal, Durability: durability}
		if slack := spec.Slack(); slack != want {
			t.Errorf("%v: the slack is %d, want %d", durability, slack, want)
		}
	}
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
