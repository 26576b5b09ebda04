package owner

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const oneDay = int64(24 * time.Hour)

// A billedCounter is one counter in a table whose clock the test moves.
type billedCounter struct {
	t     fataler
	table *Table
	rule  *algorithm.Rule
	now   int64
	name  string

	serial uint64
}

func newBilledCounter(t fataler, spec limit.Spec, now time.Time) *billedCounter {
	b := &billedCounter{t: t, rule: mustRule(t, spec), now: now.UnixNano(), name: "alice"}
	b.table = b.emptyTable()
	return b
}

func (b *billedCounter) emptyTable() *Table {
	return holding(Config{Partitions: 1, Now: func() int64 { return b.now }})
}

func (b *billedCounter) ask(charge algorithm.Charge) limit.Verdict {
	c := on(b.table, b.name, b.rule)
	c.Mode, c.Cost, c.Age, c.Hold = charge.Mode, charge.Cost, charge.Age, charge.Hold
	v, err := answer(b.table, b.now, c)
	if err != nil {
		b.t.Fatalf("%v", err)
	}
	return v
}

func (b *billedCounter) take(cost int64) bool { return b.ask(algorithm.Charge{Cost: cost}).Allowed }

func (b *billedCounter) newHold() algorithm.HoldRef {
	b.serial++
	return algorithm.HoldRef{Requester: 1, Serial: b.serial, Kind: algorithm.Exact}
}

// A savedCopy is what a disk or a frozen node has.
type savedCopy struct {
	entries []Entry
	at      int64
}

func (b *billedCounter) save() savedCopy {
	entries, _, _ := b.table.Export(0, b.now, 0, 10)
	return savedCopy{entries, b.now}
}

func (b *billedCounter) load(saved savedCopy) {
	var living []Entry
	for _, e := range saved.entries {
		if e.Age(saved.at, b.now) {
			living = append(living, e)
		}
	}
	if err := b.table.Import(0, b.now, living); err != nil {
		b.t.Fatalf("%v", err)
	}
}

func (b *billedCounter) total() algorithm.Total {
	page, err := b.table.List(0, b.now, 0)
	if err != nil || len(page.Entries) == 0 {
		return algorithm.Total{}
	}
	return page.Entries[0].Total(b.now, b.now)
}

func (b *billedCounter) expectTotal(used int64, start, end time.Time) {
	b.t.Helper()
	total := b.total()
	from, to := total.Period()
	if total.Used != used || used > 0 && (!from.Equal(start) || !to.Equal(end)) {
		b.t.Fatalf("the total is %d from %v to %v, want %d from %v to %v", total.Used, from, to, used, start, end)
	}
}

func calendar(c limit.Calendar, n int64) limit.Spec {
	return limit.Spec{Algorithm: limit.FixedWindow, Limit: n, Calendar: c}
}

func date(month time.Month, day int) time.Time {
	return time.Date(2027, month, day, 0, 0, 0, 0, time.UTC)
}

// Whatever happens to a daily counter, its total is what a ledger has for yesterday.
func TestLawATotalIsWhatTheLedgerHas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		unit := rapid.SampledFrom([]int64{1, 1 << 20, 1 << 38}).Draw(t, "unit") // large totals do not fit into a slot
		b := newBilledCounter(t, calendar(limit.CalendarDay, 20*unit), date(time.January, 1).Add(time.Hour))
		ledger := map[int64]int64{} // by day
		var saved []savedCopy
		var lastReset int64
		costs := rapid.Map(rapid.Int64Range(1, 9), func(n int64) int64 { return n * unit })
		today := func() int64 { return b.now / oneDay }
		t.Repeat(map[string]func(*rapid.T){
			"take": func(t *rapid.T) {
				if cost := costs.Draw(t, "cost"); b.take(cost) {
					ledger[today()] += cost
				}
			},
			"refund": func(t *rapid.T) {
				cost := costs.Draw(t, "cost")
				b.ask(algorithm.Charge{Mode: algorithm.Refund, Cost: cost})
				ledger[today()] -= min(cost, ledger[today()])
			},
			"refund of yesterday": func(t *rapid.T) {
				cost := costs.Draw(t, "cost")
				b.ask(algorithm.Charge{Mode: algorithm.Refund, Cost: cost, Age: time.Duration(oneDay)})
				ledger[today()-1] -= min(cost, ledger[today()-1])
			},
			"report of yesterday": func(t *rapid.T) {
				if b.now-oneDay <= lastReset {
					t.Skip("a reset voids earlier reports")
				}
				cost := costs.Draw(t, "cost")
				b.ask(algorithm.Charge{Mode: algorithm.Settle, Cost: cost, Age: time.Duration(oneDay), Hold: b.newHold()})
				ledger[today()-1] += cost
			},
			"reset": func(*rapid.T) {
				b.ask(algorithm.Charge{Mode: algorithm.Refund, Cost: limit.MaxCost})
				ledger[today()], lastReset = 0, b.now
			},
			"change the limit": func(t *rapid.T) {
				b.rule = mustRule(t, calendar(limit.CalendarDay, unit*rapid.Int64Range(0, 40).Draw(t, "limit")))
			},
			"wait":  func(t *rapid.T) { b.now += rapid.Int64Range(1, 15).Draw(t, "time") * int64(2*time.Hour) },
			"sweep": func(*rapid.T) { b.table.Sweep(b.now, 1) },
			"save":  func(*rapid.T) { saved = append(saved, b.save()) },
			"restart from all that was saved": func(t *rapid.T) {
				saved = append(saved, b.save())
				b.table = b.emptyTable()
				b.table.SetPhase(0, Acquiring)
				for _, s := range rapid.Permutation(slices.Clone(saved)).Draw(t, "order") {
					b.load(s)
				}
				b.table.SetPhase(0, Holding)
			},
			"": func(*rapid.T) {
				b.expectTotal(ledger[today()-1], time.Unix(0, (today()-1)*oneDay), time.Unix(0, today()*oneDay))
				check(t, b.table)
			},
		})
		b.now += 2 * oneDay
		b.table.Sweep(b.now, 1)
		if counters := b.table.Stats().Counters; counters > 0 {
			t.Fatalf("%d counters stay after two idle periods", counters)
		}
	})
}

func TestAHoldIsBilledInThePeriodInWhichItBegan(t *testing.T) {
	for cost, want := range map[int64][2]int64{0: {0, 0}, 7: {7, 0}, 13: {10, 3}} {
		b := newBilledCounter(t, calendar(limit.CalendarMonth, 100), date(time.February, 1).Add(-time.Second))
		hold := b.newHold()
		b.ask(algorithm.Charge{Cost: 10, Hold: hold})
		b.now += int64(2 * time.Second)
		b.take(1)
		b.ask(algorithm.Charge{Mode: algorithm.Settle, Cost: cost, Hold: hold})
		b.expectTotal(want[0], date(time.January, 1), date(time.February, 1))
		b.now = date(time.March, 1).UnixNano()
		b.expectTotal(1+want[1], date(time.February, 1), date(time.March, 1))
	}
}

func TestALateReportIsBilledOnceAfterAHandoff(t *testing.T) {
	b := newBilledCounter(t, calendar(limit.CalendarMonth, 100), date(time.February, 1).Add(5*time.Second))
	report := algorithm.Charge{Mode: algorithm.Settle, Cost: 3, Age: 10 * time.Second, Hold: b.newHold()}
	b.ask(report)
	saved := b.save()
	b.table = b.emptyTable()
	b.load(saved)
	b.ask(report)
	b.expectTotal(3, date(time.January, 1), date(time.February, 1))
}

func TestTotalsFollowEachOtherWhenTheBillingDayChanges(t *testing.T) {
	spec := calendar(limit.CalendarMonth, 100)
	b := newBilledCounter(t, spec, date(time.January, 10))
	b.take(1)
	spec.BillingDay = 17
	b.rule = mustRule(t, spec)
	b.now = date(time.January, 20).UnixNano()
	b.take(2)
	b.expectTotal(0, time.Time{}, time.Time{})
	b.now = date(time.February, 2).UnixNano()
	b.take(4)
	b.expectTotal(3, date(time.January, 1), date(time.February, 1))
	b.now = date(time.February, 18).UnixNano()
	b.table.Sweep(b.now, 1)
	b.expectTotal(4, date(time.February, 1), date(time.February, 17))
}

// Two copies meet around the end of a period, on nodes whose clocks differ.
func TestLawAMergeAroundTheEndKeepsTheTotal(t *testing.T) {
	end := date(time.February, 1)
	around := rapid.Int64Range(-int64(900*time.Millisecond), int64(900*time.Millisecond))
	rapid.Check(t, func(t *rapid.T) {
		period := rapid.SampledFrom([]limit.Calendar{limit.CalendarDay, limit.CalendarMonth}).Draw(t, "period")
		var most int64
		var copies [2]*billedCounter
		for i := range copies {
			b := newBilledCounter(t, calendar(period, 100), end.Add(-time.Hour))
			used := rapid.Int64Range(1, 50).Draw(t, "used")
			b.take(used)
			most = max(most, used)
			b.now = end.UnixNano() + around.Draw(t, "clock")
			if b.now >= end.UnixNano() && rapid.Bool().Draw(t, "goes on") {
				b.take(1)
			}
			copies[i] = b
		}
		receiver := copies[0]
		if err := receiver.table.Import(0, receiver.now, copies[1].save().entries); err != nil {
			t.Fatal(err)
		}
		receiver.now = end.Add(time.Hour).UnixNano()
		if used := receiver.total().Used; used != most {
			t.Fatalf("the total is %d, want %d", used, most)
		}
	})
}

func TestATotalTakesNoMemory(t *testing.T) {
	spec := calendar(limit.CalendarMonth, 1e12)
	spec.Timezone = "Europe/Berlin"
	spec.BillingDay = 17
	b := newBilledCounter(t, spec, date(time.March, 20))
	expectInSlot := func(when string, used int64) {
		t.Helper()
		spilled := len(b.table.partitions[0].totals.m)
		if b.total().Used != used || spilled > 0 {
			t.Fatalf("%s: the total is %d, want %d; %d totals are outside their slots", when, b.total().Used, used, spilled)
		}
	}
	handOff := func() {
		saved := b.save()
		b.now += int64(time.Second)
		b.table = b.emptyTable()
		if err := b.table.Import(0, b.now, saved.entries); err != nil {
			t.Fatal(err)
		}
	}
	for month := time.April; month < time.December; month++ {
		b.take(9e11)
		b.ask(algorithm.Charge{Mode: algorithm.Refund, Cost: 1e6})
		const used = 9e11 - 1e6
		b.now = date(month, 20).UnixNano()
		b.table.Sweep(b.now, 1)
		expectInSlot("idle", used)
		if month%2 == 0 {
			handOff()
			expectInSlot("idle after a handoff", used)
		}
		b.take(1)
		expectInSlot("active", used)
		handOff()
		expectInSlot("active after a handoff", used)
		b.ask(algorithm.Charge{Mode: algorithm.Refund, Cost: 1})
		expectInSlot("emptied", used)
	}
}

func TestOnlyTotalsThatNobodyBillsMakeWay(t *testing.T) {
	const byClient = "\x04free\x05daily\x0cfixed_window\x06client\x00"
	for name, stays := range map[string]bool{
		byClient + "\x05alice": true,
		"\x04free\x05daily\x0cfixed_window\x07account\x00\x04acme":    true,
		byClient + "\x0cip:192.0.2.1":                                 false,
		"\x04free\x05daily\x0cfixed_window\x07address\x00\x04\xc0abc": false,
	} {
		b := newBilledCounter(t, calendar(limit.CalendarDay, 5), date(time.January, 1))
		b.name = name
		b.take(1)
		b.now += oneDay + int64(time.Hour)
		b.table.memory.max = 1
		b.table.Sweep(b.now, 1)
		if b.total().Exists() != stays {
			t.Errorf("%q: the total is %+v", name, b.total())
		}
	}
}
