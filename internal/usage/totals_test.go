package usage_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// newBillingWorld returns a world whose table keeps totals, as that of a node does.
func newBillingWorld(t *testing.T, names rules.Names, file string) *world {
	w := newWorld(t, names, file)
	w.table.Table = owner.NewTable(owner.Config{Partitions: 4, Now: func() int64 { return w.now.UnixNano() }})
	for p := range 4 {
		w.table.SetPhase(p, owner.Holding)
	}
	return w
}

func (w *world) totals(filter status.CounterFilter) (all []string) {
	w.t.Helper()
	w.must(w.ListTotals(w.t.Context(), w.list, filter, func(totals []status.Total, _ float64) error {
		for _, t := range totals {
			whose := t.Client + t.Account + t.By["ip"]
			all = append(all, fmt.Sprintf("%s/%s %s %d %s to %s", t.Tier, t.Rule, whose, t.Used, t.Start.Format("Jan 2"), t.End.Format("Jan 2")))
		}
		return nil
	}))
	slices.Sort(all)
	return all
}

var february = time.Date(2027, time.February, 10, 7, 0, 0, 0, time.UTC)

const billedPlans = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 100, window: month}
    - {name: trial, algorithm: fixed_window, limit: 50, window: month, shadow: true}
    - {name: team, by: [account], algorithm: fixed_window, limit: 500, window: month}
    - {name: hourly, algorithm: fixed_window, limit: 100, window: 1h}
clients:
  bob: {account: acme, billing_day: 17}
`

func TestTotalsOfThePreviousPeriod(t *testing.T) {
	w := newBillingWorld(t, rules.PlainNames, billedPlans)
	inCode := limit.CallerLimit{Name: "exports", Limit: 9, Calendar: limit.CalendarMonth}
	dryRun := inCode
	dryRun.Shadow = true
	w.check(limit.Request{Key: "alice", Cost: 7, Claimed: true, IP: netip.MustParseAddr("192.0.2.1")})
	w.check(limit.Request{Key: "alice", Cost: 2, Limit: &inCode})
	w.check(limit.Request{Key: "alice", Cost: 3, Limit: &dryRun})
	w.check(limit.Request{Key: "bob", Cost: 5})
	expect(t, "in the first period", w.totals(status.CounterFilter{}))

	w.now = february
	w.configure(strings.Replace(billedPlans, "limit: 100, window: month", "limit: 1, window: month", 1))
	alice, exports := "default/monthly alice 7 Jan 1 to Feb 1", limit.CallerTier+"/exports alice 2 Jan 1 to Feb 1"
	bob, acme := "default/monthly bob 5 Dec 17 to Jan 17", "default/team acme 5 Jan 1 to Feb 1"
	expect(t, "everybody", w.totals(status.CounterFilter{}), exports, alice, bob, acme)
	expect(t, "one rule", w.totals(status.CounterFilter{Rule: "monthly"}), alice, bob)
	expect(t, "a key", w.totals(status.CounterFilter{Key: "alice"}), exports, alice)
	expect(t, "a key with an account", w.totals(status.CounterFilter{Key: "bob"}), bob, acme)
	expect(t, "an account", w.totals(status.CounterFilter{Account: "acme"}), acme)
	expect(t, "the counters in use", w.counters())
	if found := w.find(key("alice"), limit.Request{}); found.State != status.CustomerUnknown {
		t.Errorf("a lookup finds a counter: %+v", found)
	}

	w.configure("tiers: {default: [{name: other, algorithm: fixed_window, limit: 5, window: 1h}]}")
	expect(t, "a rule that was removed", w.totals(status.CounterFilter{Rule: "monthly", Key: "alice"}), "/monthly alice 7 Jan 1 to Feb 1")

	w.now = february.AddDate(0, 1, 0)
	expect(t, "after an idle period", w.totals(status.CounterFilter{}))
}

func TestTotalsOfAnUnknownRule(t *testing.T) {
	w := newBillingWorld(t, rules.PlainNames, billedPlans)
	expectRefusal := func(when string, filter status.CounterFilter, want bool) {
		t.Helper()
		err := w.ListTotals(t.Context(), w.list, filter, func([]status.Total, float64) error { return nil })
		if (err != nil) != want || want && !strings.Contains(err.Error(), filter.Rule) {
			t.Errorf("%s: %+v gives the error %v", when, filter, err)
		}
	}
	expectRefusal("without usage", status.CounterFilter{Rule: "monthly"}, false)
	w.check(limit.Request{Key: "alice"})
	expectRefusal("a typo", status.CounterFilter{Rule: "montly"}, true)
	expectRefusal("counters may be missing", status.CounterFilter{Rule: "montly", Partial: true}, false)

	w.configure(strings.Replace(billedPlans, "name: monthly", "name: other", 1))
	expectRefusal("a removed rule", status.CounterFilter{Rule: "monthly", Key: "carol"}, false)

	w.check(limit.Request{Key: "alice", Limit: &limit.CallerLimit{Name: "logins", Limit: 9, Window: time.Hour}})
	for _, tier := range []string{"", limit.CallerTier} {
		expectRefusal("a limit in code", status.CounterFilter{Rule: "logins", Tier: tier}, false)
		expectRefusal("a typo beside a limit in code", status.CounterFilter{Rule: "lgins", Tier: tier}, true)
	}
	expectRefusal("a typo in a tier", status.CounterFilter{Rule: "montly", Tier: "default"}, true)

	w = newBillingWorld(t, rules.PlainNames, "tiers: {default: []}")
	expectRefusal("without quotas in the rules", status.CounterFilter{Rule: "exports"}, true)
}

func TestALimitWithSeveralNamesHasOneTotal(t *testing.T) {
	const file = "tiers: {default: [{name: monthly, algorithm: fixed_window, limit: 100, window: month%s}]}"
	for _, names := range []rules.Names{rules.PlainNames, rules.BothNames, rules.HashedNames} {
		w := newBillingWorld(t, names, fmt.Sprintf(file, ""))
		w.check(limit.Request{Key: "alice", Cost: 7, Secret: true})
		w.check(limit.Request{Key: "bob", Cost: 4, Secret: true})
		w.configure(fmt.Sprintf(file, ", counter: quota"))
		w.check(limit.Request{Key: "alice", Secret: true})
		w.now = february
		for _, when := range []string{"with former names", "after the former names have ended"} {
			for key, want := range map[string]string{"alice": " 8 Jan 1", "bob": " 4 Jan 1"} {
				if got := w.totals(status.CounterFilter{Key: key}); len(got) != 1 || !strings.Contains(got[0], want) {
					t.Errorf("names %v, %s: %s has %q, want%s", names, when, key, got, want)
				}
			}
			if got := w.totals(status.CounterFilter{}); len(got) != 2 {
				t.Errorf("names %v, %s: the totals are %q", names, when, got)
			}
			w.advanceTo(february.AddDate(0, 0, 10))
		}
	}
}

// The tier free still counts under the name that pro has left, and only the requests say who is in which tier.
func TestAFormerNameThatAnotherTierUsesIsBilledOnce(t *testing.T) {
	const file = `
tiers:
  default: []
  free: [{name: quota, algorithm: fixed_window, limit: 50, window: month}]
  pro: [{name: quota, algorithm: fixed_window, limit: 100, window: month%s}]
`
	for _, change := range []string{", always: true", ", counter: other"} {
		w := newBillingWorld(t, rules.PlainNames, fmt.Sprintf(file, ""))
		w.check(limit.Request{Key: "stays", Tier: "pro", Cost: 7})
		w.configure(fmt.Sprintf(file, change))
		w.check(limit.Request{Key: "stays", Tier: "pro", Cost: 3})
		w.check(limit.Request{Key: "moves", Tier: "pro", Cost: 2})
		w.check(limit.Request{Key: "moves", Tier: "free", Cost: 4})
		w.check(limit.Request{Key: "other", Tier: "free", Cost: 5})
		w.now = february
		expect(t, change, w.totals(status.CounterFilter{}),
			"free/quota moves 6 Jan 1 to Feb 1", "free/quota other 5 Jan 1 to Feb 1", "pro/quota stays 10 Jan 1 to Feb 1")
		w.advanceTo(february.AddDate(0, 0, 10))
		expect(t, change+", free", w.totals(status.CounterFilter{Tier: "free"}), "free/quota moves 6 Jan 1 to Feb 1", "free/quota other 5 Jan 1 to Feb 1")
		expect(t, change+", pro", w.totals(status.CounterFilter{Tier: "pro"}), "pro/quota stays 10 Jan 1 to Feb 1")
	}
}
