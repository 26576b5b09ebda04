package usage_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// The law: whenever the export runs, it has what a ledger has for the previous month.
func TestTotalsEqualALedgerAroundRenames(t *testing.T) {
	const file = `
tiers:
  default: []
  free: [{name: q, algorithm: fixed_window, limit: 5000, window: %s}]
  pro: [{name: q, algorithm: fixed_window, limit: 9000, window: %s}]
clients:
  listed: {tier: pro}
  own: {rules: [{name: q, algorithm: fixed_window, limit: 7000, window: %s}]}
`
	const plain, x, y = "month", "month, counter: x", "month, counter: y"
	const own = "month, counter: q" // a plain quota joins it
	histories := []map[int]string{  // pro's quota from each day on
		{0: x, 4: plain},
		{0: plain, 4: x},
		{0: x, 20: y},
		{0: plain, 4: "month, always: true"},
		{0: plain, 4: x, 8: plain},
		{0: plain, 4: x, 28: y},
		{0: plain, 4: x, 40: y},
		{0: x, 4: plain, 44: x},
		{0: plain, 4: x, 60: plain},
		{0: own},
		{0: plain, 4: own},
		{0: own, 4: plain},
		{0: plain, 4: own, 8: plain},
	}
	tiers := map[string]string{"listed": "pro", "sent": "pro", "leaves": "pro", "other": "free", "own": ""}
	for _, history := range histories {
		for _, free := range []string{plain, x} {
			w := newBillingWorld(t, rules.PlainNames, fmt.Sprintf(file, free, history[0], history[0]))
			first := w.now
			ledger := map[time.Month]map[string]int64{}
			for day := 0; day < 144; day += 4 {
				w.advanceTo(first.AddDate(0, 0, day))
				if quota, isEdited := history[day]; isEdited {
					w.configure(fmt.Sprintf(file, free, quota, quota))
				}
				month := w.now.Month()
				if ledger[month] == nil {
					ledger[month] = map[string]int64{}
				}
				for key, tier := range tiers {
					if key != "leaves" || day == 0 {
						w.check(limit.Request{Key: key, Tier: tier, Cost: int64(day + 1)})
						ledger[month][tier+"/q "+key] += int64(day + 1)
					}
				}
				if got := w.billed(); !maps.Equal(got, ledger[month-1]) {
					t.Errorf("%v, free has %q, on day %d: billed %v, want %v", history, free, day, got, ledger[month-1])
					break
				}
			}
		}
	}
}

// billed adds up the totals by tier, rule and client.
func (w *world) billed() map[string]int64 {
	sums := map[string]int64{}
	w.must(w.ListTotals(w.t.Context(), w.list, status.CounterFilter{}, func(totals []status.Total, _ float64) error {
		for _, t := range totals {
			sums[t.Tier+"/"+t.Rule+" "+t.Client] += t.Used
		}
		return nil
	}))
	return sums
}

func TestTotalsAfterAChangeOfTheWindow(t *testing.T) {
	const file = "tiers: {default: [{name: q, algorithm: fixed_window, limit: 100, window: %s}]}"
	for _, c := range []struct {
		from, to string
		days     int // until the last day on which the total can be read
		want     string
	}{
		{"1h", "month", 49, "Jan 1 to Feb 1"},
		{"day", "month", 49, "Jan 1 to Feb 1"},
		{"day", "week", 7, "Jan 4 to Jan 11"},
		{"month", "year", 721, "Jan 1 to Jan 1"},
	} {
		w := newBillingWorld(t, rules.PlainNames, fmt.Sprintf(file, c.from))
		w.check(limit.Request{Key: "alice", Cost: 7})
		w.configure(fmt.Sprintf(file, c.to))
		w.check(limit.Request{Key: "alice", Cost: 3})
		w.advanceTo(w.now.AddDate(0, 0, c.days))
		expect(t, c.from+" to "+c.to, w.totals(status.CounterFilter{}), "default/q alice 10 "+c.want)
	}
}

func TestTotalsOfRulesThatShareACounterForAWhile(t *testing.T) {
	const file = `
tiers:
  default:
    - {name: a, route_pattern: /a, algorithm: fixed_window, limit: 100, window: month%[1]s}
    - {name: b, route_pattern: /b, algorithm: fixed_window, limit: 100, window: month%[1]s}
`
	w := newBillingWorld(t, rules.PlainNames, fmt.Sprintf(file, ", counter: x"))
	useBoth := func() {
		w.check(limit.Request{Key: "alice", Route: "/a", Cost: 1})
		w.check(limit.Request{Key: "alice", Route: "/b", Cost: 2})
	}
	useBoth()
	w.configure(fmt.Sprintf(file, ""))
	useBoth()
	w.advanceTo(february)
	useBoth()
	w.advanceTo(february.AddDate(0, 0, 10))
	useBoth()
	expect(t, "the month of the split", w.totals(status.CounterFilter{}), "default/a alice 6 Jan 1 to Feb 1")

	w.advanceTo(february.AddDate(0, 1, 0))
	apart := []string{"default/a alice 2 Feb 1 to Mar 1", "default/b alice 4 Feb 1 to Mar 1"}
	expect(t, "the next month", w.totals(status.CounterFilter{}), apart...)
	useBoth()
	w.configure(fmt.Sprintf(file, ", counter: y"))
	expect(t, "after a later edit", w.totals(status.CounterFilter{}), apart...)

	useBoth() // under both former names
	w.advanceTo(february.AddDate(0, 1, 25))
	expect(t, "the month of the join", w.totals(status.CounterFilter{}), "default/a alice 1 Mar 1 to Apr 1", "default/b alice 5 Mar 1 to Apr 1")
}
