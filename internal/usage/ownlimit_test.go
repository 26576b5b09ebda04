package usage_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func askedByProgram(allowed, billingDay int64) limit.Request {
	own := &limit.CallerLimit{Name: "own", Limit: allowed, Calendar: limit.CalendarMonth, BillingDay: billingDay}
	return limit.Request{Key: "ann", Literal: true, Limit: own}
}

// Bob has a rule, and Ann has a limit in code with the same numbers. Her day comes from her entry or from the program.
func TestLawALimitInCodeFollowsTheBillingDayAsARuleDoes(t *testing.T) {
	const file = `
tiers: {pro: [{name: ruled, algorithm: fixed_window, limit: %d, window: month}]}
clients: {ann: {billing_day: %d}, bob: {tier: pro, billing_day: %d}}`
	days := rapid.SampledFrom([]int64{1, 9, 31})
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SampledFrom([]rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames}).Draw(t, "names")
		secret := rapid.Bool().Draw(t, "secret")
		w := newWorld(t, names, fmt.Sprintf(file, 1, 1, 1))
		for range 3 {
			allowed := rapid.Int64Range(1, 9).Draw(t, "limit")
			entryDay := days.Draw(t, "the entry's day")
			day := entryDay
			ann := askedByProgram(allowed, 0)
			if rapid.Bool().Draw(t, "the program has a day") {
				day = days.Draw(t, "the program's day")
				ann = askedByProgram(allowed, day)
			}
			ann.Secret = secret
			bob := limit.Request{Key: "bob", Secret: secret}
			w.configure(fmt.Sprintf(file, allowed, entryDay, day))
			for range 3 {
				w.now = w.now.AddDate(0, 0, rapid.IntRange(0, 20).Draw(t, "days"))
				w.expectSameUsage(ann, bob)
				ann.Cost = rapid.Int64Range(1, 4).Draw(t, "cost")
				bob.Cost = ann.Cost
				call := w.engine.Check
				if rapid.IntRange(0, 3).Draw(t, "kind") == 0 {
					call = w.engine.Refund
				}
				got, err := call(t.Context(), ann)
				w.must(err)
				want, err := call(t.Context(), bob)
				w.must(err)
				if got.Allowed != want.Allowed || got.Remaining != want.Remaining || got.ResetAfter != want.ResetAfter {
					t.Fatalf("the limit in code answers %+v, and the rule %+v", got, want)
				}
			}
		}
	})
}

func (w *world) expectSameUsage(inCode, ruled limit.Request) {
	got, err := w.Usage(w.t.Context(), inCode)
	w.must(err)
	want, err := w.Usage(w.t.Context(), ruled)
	w.must(err)
	want.Limits[0].Rule = inCode.Limit.Name
	if !slices.Equal(got.Limits, want.Limits) {
		w.t.Fatalf("the limit in code has %+v, and the rule %+v", got, want)
	}
}

func TestASearchShowsTheProgramsBillingDay(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {}\nclients: {ann: {billing_day: 20}}")
	w.check(askedByProgram(5, 17))
	found, err := w.SearchUsage(t.Context(), limit.Request{Key: "ann"})
	if err != nil || len(found.Limits) != 1 || found.Limits[0].ResetAt.Day() != 17 {
		t.Errorf("the search finds %+v, %v", found, err)
	}
}

func TestAProgramGetsExactlyItsOwnCounter(t *testing.T) {
	w := newWorld(t, rules.HashedNames, dailyLimit)
	plain := askedByProgram(5, 0)
	hashed := plain
	hashed.Secret = true
	w.check(plain)
	w.check(hashed)
	w.check(hashed)
	w.configure(dailyLimit + "\nexempt: [{client: ann}]")
	got, err := w.Usage(t.Context(), plain)
	if err != nil || !got.Exempt || len(got.Limits) != 1 || got.Limits[0].Used != 1 {
		t.Errorf("the usage is %+v, %v", got, err)
	}
}

func TestAProgramGetsNoPartOfItsUsage(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	w.check(askedByProgram(5, 0))
	w.check(askedByProgram(5, 0))
	for _, missesCount := range []bool{true, false} { // or else the usage above the limit
		w.isLate = func(c *owner.Call) bool { return (c.Rule.Limit == 1) == missesCount }
		got, err := w.Usage(t.Context(), askedByProgram(1, 0))
		if err == nil {
			t.Errorf("the usage is %+v", got)
		}
	}
}
