package engine

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
	public "github.com/ringlimit/ringlimit/rules"
)

func TestInvalidBillingDays(t *testing.T) {
	e := newEngine()
	for _, l := range []limit.CallerLimit{
		{Calendar: limit.CalendarMonth, BillingDay: -1},
		{Calendar: limit.CalendarMonth, BillingDay: 32},
		{Calendar: limit.CalendarMonth, BillingDay: 256 + 17},
		{Calendar: limit.CalendarYear, BillingDay: 17},
	} {
		l.Name = "quota"
		_, err := e.Check(t.Context(), limit.Request{Key: "ann", Limit: &l})
		expectRefusal(t, err, "limit.billing_day", "month")
	}
}

func TestAnEntrysBillingDayAllocatesNothing(t *testing.T) {
	e := newEngine(public.Client("ann", "").WithBillingDay(17))
	req := limit.Request{Key: "ann", Limit: &limit.CallerLimit{Name: "quota", Limit: 5, Calendar: limit.CalendarMonth}}
	m := e.newCheckMatches()
	allocations := testing.AllocsPerRun(10, func() { _ = e.match(e.rules(), &req, &m) })
	if allocations != 0 || m.Winners[0].Rule.BillingDay != 17 {
		t.Errorf("%v allocations for %+v", allocations, m.Winners[0].Rule.Spec)
	}
}
