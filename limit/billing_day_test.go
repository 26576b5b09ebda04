package limit

import (
	"testing"
	"time"
)

func billingRule(t *testing.T, day uint8, zone string) *Rule {
	t.Helper()
	r, err := NewRule(Spec{Algorithm: FixedWindow, Limit: 10, Calendar: CalendarMonth, Timezone: zone, BillingDay: day})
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
			window := billingRule(t, uint8(day), name).strategy.(*fixedWindow)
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

func TestChangeOfBillingDay(t *testing.T) {
	date := func(m time.Month, d int) int64 { return time.Date(2027, m, d, 0, 0, 0, 0, time.UTC).UnixNano() }
	from, to := billingRule(t, 0, ""), billingRule(t, 17, "")
	for _, c := range []struct{ changed, fresh int64 }{{date(1, 10), date(1, 17)}, {date(1, 30), date(2, 17)}} {
		for _, mode := range []Mode{Take, Peek} {
			state, _ := from.Take(State{}, c.changed, 10)
			var v Verdict
			carried := to.ApplyCarried(from, &Charge{Mode: mode, Cost: 1}, &state, &v, c.changed)
			wait := time.Duration(c.fresh - c.changed)
			if v.Allowed || !carried || v.RetryAfter != wait || v.ResetAfter != wait {
				t.Fatalf("carried: %t, verdict %+v; want a denial for %v", carried, v, wait)
			}
			if to.Peek(state, c.fresh-1, 1).Allowed || !to.Peek(state, c.fresh, 10).Allowed {
				t.Errorf("the quota does not return at %v", time.Unix(0, c.fresh))
			}
		}
	}
}

func TestBillingDayInASpec(t *testing.T) {
	if billingRule(t, 1, "").ID() != billingRule(t, 0, "").ID() {
		t.Error("day 1 differs from the calendar month")
	}
	for _, spec := range []Spec{{Calendar: CalendarMonth, BillingDay: 32}, {Calendar: CalendarDay, BillingDay: 2}} {
		spec.Algorithm = FixedWindow
		if _, err := NewRule(spec); err == nil {
			t.Errorf("%+v is accepted", spec)
		}
	}
}

func TestDenialByAShortWindowKeepsTheBillingMonth(t *testing.T) {
	month := billingRule(t, 17, "")
	second := mustRule(t, Spec{Algorithm: FixedWindow, Limit: 10, Window: time.Second})
	now := time.Date(2027, 1, 20, 0, 0, 0, 0, time.UTC).UnixNano()
	state, _ := month.Take(State{}, now, 10)
	var v Verdict
	carried := second.ApplyCarried(month, &Charge{Mode: Take, Cost: 1}, &state, &v, now)
	if v.Allowed || carried || month.Peek(state, now+int64(time.Hour), 1).Allowed {
		t.Errorf("carried: %t, verdict %+v, state %+v", carried, v, state)
	}
}
