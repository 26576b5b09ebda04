package usage

import (
	"cmp"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestUsageShowsTheNameThatHasBorrowedLess(t *testing.T) {
	for _, remaining := range [][2]int64{{110, 120}, {120, 110}} {
		r := row{LimitUsage: limit.LimitUsage{Regional: true, RegionShare: 100, Remaining: remaining[0]}}
		other := r
		other.Remaining = remaining[1]
		r.merge(&other)
		if r.Remaining != 110 {
			t.Errorf("of %v, %d remain; want 110", remaining, r.Remaining)
		}
	}
}

// Merging the rows of two names keeps the figures of the fuller counter, the later times, and every doubt.
func TestLawMergeKeepsTheWorseOfTwoNames(t *testing.T) {
	moment := rapid.SampledFrom([]time.Time{{}, time.Unix(1, 0), time.Unix(2, 0)})
	rows := rapid.Custom(func(t *rapid.T) (r row) {
		r.Used = rapid.Int64Range(0, 1).Draw(t, "used")
		r.Remaining = 5 - r.Used
		r.ResetAt = moment.Draw(t, "reset")
		r.retryAt = moment.Draw(t, "retry")
		r.blockUntil(moment.Draw(t, "block"))
		r.unanswered = rapid.Bool().Draw(t, "unanswered")
		r.overUnknown = rapid.Bool().Draw(t, "overUnknown")
		r.planUnknown = rapid.Bool().Draw(t, "planUnknown")
		return r
	})
	latest := func(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
	rapid.Check(t, func(t *rapid.T) {
		a, b := rows.Draw(t, "a"), rows.Draw(t, "b")
		a.Regional = a.BlockedUntil.IsZero() && b.BlockedUntil.IsZero() && rapid.Bool().Draw(t, "regional") // a global limit has no blocks
		b.Regional = a.Regional
		want := slices.MaxFunc([]row{a, b}, func(a, b row) int { return cmp.Or(cmp.Compare(a.Used, b.Used), a.ResetAt.Compare(b.ResetAt)) })
		want.retryAt = latest(a.retryAt, b.retryAt)
		want.BlockedUntil = latest(a.BlockedUntil, b.BlockedUntil)
		if !want.BlockedUntil.IsZero() {
			want.Remaining = 0
		}
		want.unanswered = a.unanswered || b.unanswered
		want.overUnknown = a.overUnknown || b.overUnknown
		want.planUnknown = a.planUnknown || b.planUnknown
		a.merge(&b)
		if !reflect.DeepEqual(a, want) {
			t.Fatalf("got %+v, want %+v", a, want)
		}
	})
}

func TestWhichVerdictsAreAnswers(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(0, 0)
	for source, want := range map[limit.Source]struct{ counter, block bool }{
		limit.SourceOwner:     {true, true},
		limit.SourceForwarded: {true, true},
		limit.SourceDenyCache: {false, true},
		limit.SourceFallback:  {false, false},
	} {
		v := limit.Verdict{Rule: rule.Public(), Source: source}
		r := newRow(match.Winner{Rule: rule}, &v, now)
		_, isProbed := overdraftProbes{}.callFor(&r)
		if r.isUsed() != want.counter || r.denies() != want.counter || isProbed != want.counter {
			t.Errorf("%v for a full counter: got %+v", source, r)
		}
		r = row{}
		r.addBlock(&v, now)
		if r.unanswered == want.block {
			t.Errorf("%v for a block: got %+v", source, r)
		}
	}
}

func TestChargesThatFillALimitOutweighItsHolds(t *testing.T) {
	r := row{LimitUsage: limit.LimitUsage{Limit: 5, Used: 5, InUse: 1}, retryAt: time.Unix(1, 0)}
	if got := r.state(); got != status.LimitUsedUp {
		t.Errorf("the state is %s", got)
	}
}

func TestAnUnansweredRowMayHaveUsageButDeniesNothing(t *testing.T) {
	backstop := row{winner: match.Winner{Rule: &algorithm.Rule{Quiet: true}}, unanswered: true}
	if !backstop.needsReset() || len(onePerLimit([]row{backstop})) != 0 {
		t.Error("an unanswered backstop must be reset, and must not be shown")
	}
}

func TestOnlyFullCountersOfOneRegionAreProbed(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for _, figures := range []limit.LimitUsage{{Limit: 5, Used: 5, Regional: true}, {Limit: 5, Used: 4}} {
		if _, isProbed := (overdraftProbes{}).callFor(&row{winner: match.Winner{Rule: rule}, LimitUsage: figures}); isProbed {
			t.Errorf("%+v is probed", figures)
		}
	}
}
