package algorithm

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func billingRule(t *testing.T, day uint8, zone string) *Rule {
	t.Helper()
	r, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Calendar: limit.CalendarMonth, Timezone: zone, BillingDay: day})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Over four years, a month ends exactly on each billing day, or on the last day of a shorter month.
func TestBillingMonthsFollowTheCalendar(t *testing.T) {
	for _, name := range []string{"UTC", "Europe/Berlin", "Pacific/Auckland"} {
		zone, _ := time.LoadLocation(name)
		for day := 1; day <= MaxBillingDay; day++ {
			window := billingRule(t, uint8(day), name).compiled().strategy.(*fixedWindow)
			var last int64
			for date := time.Date(2027, 1, 1, 0, 0, 0, 0, zone); date.Year() < 2031; date = date.AddDate(0, 0, 1) {
				if date.Day() != day && (date.Day() > day || date.AddDate(0, 0, 1).Day() != 1) {
					continue
				}
				now := date.UnixNano()
				before, end := window.windowAt(now - 1)
				start, _ := window.windowAt(now)
				if end != now || start != now || last != 0 && before != last {
					t.Fatalf("day %d in %s: no month starts at %v", day, name, date)
				}
				last = now
			}
		}
	}
}

// After a change of the billing day, the quota renews at the end of the running month, which every verdict announces.
// It does not matter when the counter is read, charged or moved. The next month ends on the new day.
func TestLawAMonthKeepsItsEndWhenTheBillingDayChanges(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		zone := rapid.SampledFrom([]string{"", "Europe/Berlin"}).Draw(rt, "zone")
		days := rapid.Uint8Range(1, MaxBillingDay)
		stored, current := billingRule(t, days.Draw(rt, "from"), zone), billingRule(t, days.Draw(rt, "to"), zone)
		now := time.Date(2027, 1, rapid.IntRange(1, 120).Draw(rt, "day"), 7, 0, 0, 0, time.UTC).UnixNano()
		state, first := stored.Take(State{}, now, 8)
		end, used := now+int64(first.ResetAfter), int64(8)
		ask := func(mode Mode) (v limit.Verdict) {
			if current.ApplyCarried(stored, &Charge{Mode: mode, Cost: 1}, &state, &v, now) {
				stored = current
			}
			return v
		}
		for range rapid.IntRange(0, 6).Draw(rt, "steps") {
			now += rapid.Int64Range(0, end-now-1).Draw(rt, "pause")
			if rapid.Bool().Draw(rt, "moves") {
				state = stored.Merge(state, stored.Receive(stored.Ship(state, now), now), now)
			}
			mode := rapid.SampledFrom([]Mode{Take, Peek}).Draw(rt, "mode")
			v := ask(mode)
			if mode == Take && used < 10 {
				used++
			}
			if v.Remaining != 10-used || now+int64(v.ResetAfter) != end {
				rt.Fatalf("at %v: %+v; want %d used until %v", time.Unix(0, now), v, used, time.Unix(0, end))
			}
		}
		now = end
		next, _ := current.WindowLeft(now)
		if v := ask(Take); v.Remaining != 9 || v.ResetAfter != next {
			rt.Fatalf("after the renewal: %+v", v)
		}
	})
}

func TestMergeOfMonthsWithDifferentBillingDays(t *testing.T) {
	date := func(m time.Month, d int) int64 { return time.Date(2027, m, d, 0, 0, 0, 0, time.UTC).UnixNano() }
	rule := billingRule(t, 17, "")
	old := State{A: date(1, 1), B: date(2, 1), C: 9}
	fresh := State{A: date(1, 17), B: date(2, 17), C: 1}
	if got := rule.Merge(old, fresh, date(1, 20)); got.C != 9 {
		t.Errorf("a copy that began under the new day has erased the usage: %+v", got)
	}
	late := rule.Receive(rule.Ship(old, date(2, 1)-1e6), date(2, 1)+1e6)
	if got := rule.Merge(late, fresh, date(2, 1)+1e6); got.C != 1 {
		t.Errorf("a delayed copy has brought back the past month: %+v", got)
	}
}

func TestAMonthOfAnotherBillingDayResetsAtMidnight(t *testing.T) {
	const delay = int64(60 * time.Millisecond)
	now := time.Date(2027, 1, 20, 7, 0, 0, 0, time.UTC).UnixNano()
	state, first := billingRule(t, 0, "Europe/Berlin").Take(State{}, now, 1)
	rule := billingRule(t, 17, "Europe/Berlin")
	moved := rule.Receive(rule.Ship(state, now), now+delay)
	v := rule.Peek(moved, now+delay, 1)
	v.Rule = rule.Public()
	if got, want := ResetAt(&v, now+2*delay), now+int64(first.ResetAfter); got != want {
		t.Errorf("it resets at %v, want %v", time.Unix(0, got), time.Unix(0, want))
	}
}

// A denial leaves the counter in its old window, so it must announce the end of that window.
func TestDenialUnderAnotherWindowAnnouncesTheRealRenewal(t *testing.T) {
	now := time.Date(2027, 1, 20, 0, 0, 0, 0, time.UTC).UnixNano()
	from := billingRule(t, 0, "")
	daily := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Calendar: limit.CalendarDay})
	for _, to := range []*Rule{billingRule(t, 0, "Pacific/Auckland"), daily} {
		state, first := from.Take(State{}, now, 10)
		var v limit.Verdict
		to.ApplyCarried(from, &Charge{Mode: Peek, Cost: 1}, &state, &v, now)
		if v.ResetAfter != first.ResetAfter || v.RetryAfter != first.ResetAfter {
			t.Errorf("under %+v: %+v; want a wait of %v", to.Spec, v, first.ResetAfter)
		}
	}
}

func TestBillingDayInASpec(t *testing.T) {
	if billingRule(t, 1, "").ID() != billingRule(t, 0, "").ID() {
		t.Error("day 1 differs from the calendar month")
	}
	for _, spec := range []limit.Spec{{Calendar: limit.CalendarMonth, BillingDay: 32}, {Calendar: limit.CalendarDay, BillingDay: 2}} {
		spec.Algorithm = limit.FixedWindow
		if _, err := NewRule(spec); err == nil {
			t.Errorf("%+v is accepted", spec)
		}
	}
}

func TestDenialByAShortWindowKeepsTheBillingMonth(t *testing.T) {
	month := billingRule(t, 17, "")
	second := mustRule(t, limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Second})
	now := time.Date(2027, 1, 20, 0, 0, 0, 0, time.UTC).UnixNano()
	state, _ := month.Take(State{}, now, 10)
	var v limit.Verdict
	carried := second.ApplyCarried(month, &Charge{Mode: Take, Cost: 1}, &state, &v, now)
	if v.Allowed || carried || month.Peek(state, now+int64(time.Hour), 1).Allowed {
		t.Errorf("carried: %t, verdict %+v, state %+v", carried, v, state)
	}
}
