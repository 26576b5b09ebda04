package owner

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// apartRun is some tables that all decide for one counter, and a perfect counter that has every allowed request once.
type apartRun struct {
	t       *testing.T
	rule    *algorithm.Rule
	now     int64
	tables  []*Table
	perfect algorithm.State
	lines   uint64
	reports uint64
}

func newApartRun(t *testing.T, spec limit.Spec) *apartRun {
	r := &apartRun{t: t, rule: mustRule(t, spec), now: start}
	for range 4 {
		r.tables = append(r.tables, holding(Config{Now: func() int64 { return r.now }}))
		r.beginLine(r.tables[len(r.tables)-1], true)
	}
	return r
}

func (r *apartRun) beginLine(tab *Table, apart bool) {
	r.lines++
	tab.BeginLine(0, NewLine(r.lines*331), apart)
}

func (r *apartRun) call(tab *Table, mode algorithm.Mode, cost int64) *Call {
	c := on(tab, "alice", r.rule)
	c.Mode, c.Cost = mode, cost
	return c
}

func (r *apartRun) take(tab *Table, cost int64) (allowed bool) {
	v, _ := answer(tab, r.now, r.call(tab, algorithm.Take, cost))
	if v.Allowed {
		r.perfect = r.rule.Spend(r.perfect, r.now, algorithm.Held{}, cost)
	}
	return v.Allowed
}

func (r *apartRun) refund(tab *Table, cost int64) (returned int64) {
	before := r.used(tab)
	answer(tab, r.now, r.call(tab, algorithm.Refund, cost))
	returned = before - r.used(tab)
	if returned > 0 {
		r.perfect, _ = r.rule.Refund(r.perfect, r.now, returned)
	}
	return returned
}

func (r *apartRun) deliver(tab *Table, cost int64, report algorithm.HoldRef) {
	c := r.call(tab, algorithm.Settle, cost)
	c.Age, c.Hold = 1, report
	answer(tab, r.now, c)
}

// report delivers one fallback report to several tables.
func (r *apartRun) report(sender uint64, cost int64, to ...*Table) {
	r.reports++
	for _, tab := range to {
		r.deliver(tab, cost, algorithm.HoldRef{Requester: sender, Serial: r.reports, Kind: algorithm.Guess})
	}
	r.perfect = r.rule.SpendAt(r.perfect, r.now, r.now-1, cost)
}

func (r *apartRun) used(tab *Table) (used int64) {
	each(tab, 0, func(_ []byte, rule *algorithm.Rule, s algorithm.State) bool {
		used = rule.Counted(s, r.now)
		return true
	})
	return used
}

func (r *apartRun) allowed() int64 { return r.rule.Counted(r.perfect, r.now) }

// A storedCopy is what a table has exported at some time.
type storedCopy struct {
	at      int64
	entries []Entry
}

// export passes the lines through their encoding.
func (r *apartRun) export(tab *Table) storedCopy {
	entries, _, _ := tab.Export(0, r.now, 0, 10)
	encoded := encodeLines(entries)
	c := storedCopy{r.now, entries}.withoutLines()
	rest, err := ReadLines(encoded, entries)
	if err != nil || len(rest) > 0 {
		r.t.Fatalf("ReadLines leaves %d bytes: %v", len(rest), err)
	}
	return c
}

func encodeLines(entries []Entry) (encoded []byte) {
	for i := range entries {
		encoded = AppendLines(encoded, &entries[i])
	}
	return encoded
}

// withoutLines makes the copy one from an older release, a backup or a counter with another name.
func (c storedCopy) withoutLines() storedCopy {
	for i := range c.entries {
		c.entries[i].Line, c.entries[i].Branching = noLine, nil
	}
	return c
}

// merge imports a copy twice, and the second time must change nothing. It returns the larger usage of the two copies.
func (r *apartRun) merge(tab *Table, c storedCopy) (stricter int64) {
	stricter = r.used(tab)
	for _, e := range c.entries {
		if !e.Age(c.at, r.now) {
			continue
		}
		stricter = max(stricter, e.Rule.Counted(e.Rule.Receive(e.State, r.now), r.now))
		tab.Import(0, r.now, []Entry{e})
		once := r.used(tab)
		tab.Import(0, r.now, []Entry{e})
		if twice := r.used(tab); twice != once && e.Mark.Returned == 0 {
			r.t.Fatalf("a repeated merge changes the usage from %d to %d", once, twice)
		}
	}
	return stricter
}

var lineSpecs = []limit.Spec{
	per(1000, time.Hour, limit.FixedWindow),
	per(1000, time.Hour, limit.SlidingWindowLog),
	per(1000, time.Hour, limit.SlidingWindowCounter),
	per(1000, time.Hour, limit.SlidingWindow),
	per(1000, time.Hour, limit.TokenBucket),
	{Algorithm: limit.FixedWindow, Limit: 1000, Calendar: limit.CalendarMonth},
}

// eachApartRun calls law for so many seeds of each algorithm. The function table picks a table at random.
func eachApartRun(t *testing.T, seeds int, law func(r *apartRun, seed uint64, random *rand.Rand, table func() *Table)) {
	for _, spec := range lineSpecs {
		for seed := range uint64(seeds) {
			r, random := newApartRun(t, spec), rand.New(rand.NewPCG(seed, 0))
			law(r, seed, random, func() *Table { return r.tables[random.IntN(len(r.tables))] })
			for _, tab := range r.tables {
				check(t, tab)
			}
		}
	}
}

// A copy may be taken between a charge and its refund.
func TestALaterCopyTakesItsRefundOutOfTheSum(t *testing.T) {
	for _, spec := range lineSpecs {
		r := newApartRun(t, spec)
		a, b := r.tables[0], r.tables[1]
		r.take(a, 10)
		r.take(b, 5)
		r.merge(a, r.export(b))
		r.refund(b, 2)
		r.merge(a, r.export(b))
		if used := r.used(a); used != 13 {
			t.Errorf("%v: the usage is %d, want 13", spec.Algorithm, used)
		}
	}
}

func TestLawNoMergeCountsARequestTwice(t *testing.T) {
	eachApartRun(t, longtest.Size(6, 200), func(r *apartRun, seed uint64, random *rand.Rand, table func() *Table) {
		copies := []storedCopy{{}}
		for step := range 200 {
			switch n := random.IntN(100); {
			case n < 40:
				r.take(table(), 1+random.Int64N(5))
			case n < 45:
				r.report(random.Uint64N(3), 1+random.Int64N(5), table(), table())
			case n < 50 && seed%2 == 0:
				copies = append(copies, r.export(table()).withoutLines())
			case n < 55:
				copies = append(copies, r.export(table()))
			case n < 65:
				r.merge(table(), copies[random.IntN(len(copies))])
			case n < 83:
				r.merge(table(), r.export(table()))
			case n < 85:
				restarted := table()
				restarted.SetPhase(0, None)
				restarted.SetPhase(0, Holding)
			case n < 90:
				r.beginLine(table(), random.IntN(3) > 0)
			case r.rule.Algorithm != limit.SlidingWindow: // by design, it counts some requests for too long
				r.now += random.Int64N(int64(time.Hour) >> (seed % 12))
			}
			r.now += 1000
			for _, tab := range r.tables {
				if used := r.used(tab); used > r.allowed() {
					t.Fatalf("%v, seed %d, step %d: %d are counted, but only %d were allowed", r.rule.Algorithm, seed, step, used, r.allowed())
				}
			}
		}
	})
}

// A holder's copy undoes the refunds that it lacks. But the sum of the lines undoes no refund that either copy knows.
func TestLawNoSumUndoesARefund(t *testing.T) {
	eachApartRun(t, longtest.Size(6, 200), func(r *apartRun, seed uint64, random *rand.Rand, table func() *Table) {
		copies := []storedCopy{{}}
		refundable := map[*Table]int64{}
		var refunds []int64
		tableKnows, copyKnows := map[*Table]uint64{}, []uint64{0} // a bit for each refund
		for step := range 150 {
			tab, cost := table(), 1+random.Int64N(5)
			switch n := random.IntN(100); {
			case n < 40 && r.take(tab, cost):
				refundable[tab] += cost
			case n < 60 && refundable[tab] >= cost:
				refundable[tab] -= cost
				tableKnows[tab] |= 1 << len(refunds)
				refunds = append(refunds, r.refund(tab, cost))
			case n < 65:
				r.beginLine(tab, true)
			case n < 80:
				copies, copyKnows = append(copies, r.export(tab)), append(copyKnows, tableKnows[tab])
			default:
				recent := len(copies) - 1 - random.IntN(1+random.IntN(len(copies)))
				stricter := r.merge(tab, copies[recent])
				tableKnows[tab] |= copyKnows[recent]
				most := r.allowed()
				for i, units := range refunds {
					if tableKnows[tab]&(1<<i) == 0 {
						most += units
					}
				}
				if used := r.used(tab); used > max(stricter, most) {
					t.Fatalf("%v, seed %d, step %d: %d are counted, want at most %d", r.rule.Algorithm, seed, step, used, most)
				}
			}
			r.now += 1000
		}
	})
}

func TestLawMergesAddUpAllLines(t *testing.T) {
	eachApartRun(t, longtest.Size(6, 200), func(r *apartRun, seed uint64, random *rand.Rand, table func() *Table) {
		for range 80 {
			switch n := random.IntN(100); {
			case n < 60:
				r.take(table(), 1+random.Int64N(5))
			case n < 65 && r.reports < 6:
				r.report(r.reports+1, 1+random.Int64N(5), table(), table())
			case n < 70 && r.lines < 10:
				r.beginLine(table(), true)
			default:
				r.merge(table(), r.export(table()))
			}
			r.now += 1000
		}
		for _, tab := range r.tables {
			r.merge(r.tables[0], r.export(tab))
		}
		if used := r.used(r.tables[0]); used != r.allowed() {
			t.Fatalf("%v, seed %d: %d are counted, but %d were allowed", r.rule.Algorithm, seed, used, r.allowed())
		}
	})
}

// splitStories begin with two tables that have the same 20 units. In the end, the first table merges the second.
var splitStories = map[string]struct {
	tell func(r *apartRun, a, b *Table)
	want int64
}{
	"both sides refund": {want: 52, tell: func(r *apartRun, a, b *Table) {
		r.take(a, 30)
		r.take(b, 10)
		r.refund(a, 5)
		r.refund(b, 3)
	}},
	"a refund of earlier usage": {want: 48, tell: func(r *apartRun, a, b *Table) {
		r.take(a, 10)
		r.refund(b, 2)
		r.take(b, 20)
	}},
	"an old copy undoes no reset": {want: 7, tell: func(r *apartRun, a, b *Table) {
		r.take(b, 10)
		r.merge(a, r.export(b))
		r.refund(a, limit.MaxCost)
		r.take(a, 7)
	}},
	"a check without an answer is reported": {want: 33, tell: func(r *apartRun, a, b *Table) {
		r.take(a, 3)
		r.take(b, 10)
		r.deliver(b, 3, algorithm.HoldRef{Requester: 9, Serial: 1, Kind: algorithm.Exact})
	}},
	"a Settle reaches both sides": {want: 33, tell: func(r *apartRun, a, b *Table) {
		held, settled := r.call(a, algorithm.Take, 3), r.call(a, algorithm.Settle, 3)
		held.Hold = algorithm.HoldRef{Requester: 9, Serial: 1, Kind: algorithm.Exact}
		settled.Hold = held.Hold
		answer(a, r.now, held)
		answer(a, r.now, settled)
		answer(b, r.now, settled)
		r.take(b, 10)
	}},
	"a lease is spent": {want: 43, tell: func(r *apartRun, a, b *Table) {
		lent, _ := a.Lend(r.now, r.call(a, algorithm.Take, 1), &borrow.Request{Lease: 1, Number: 1, Want: 8})
		r.merge(b, r.export(a))
		a.Lend(r.now, r.call(a, algorithm.Take, 1), &borrow.Request{Lease: 1, Number: 2, Spent: 8, Right: lent.Right})
		r.take(a, 5)
		r.now += int64(algorithm.LongestLease)
		r.take(b, 10)
	}},
	"the limit is raised": {want: 60, tell: func(r *apartRun, a, b *Table) {
		r.take(b, 10)
		spec := r.rule.Spec
		spec.Limit *= 2
		r.rule = mustRule(r.t, spec)
		r.take(a, 30)
	}},
	"many requests": {want: 820, tell: func(r *apartRun, a, b *Table) {
		for range 400 {
			r.take(a, 1)
			r.take(b, 1)
			r.now += 1000
		}
	}},
}

func TestSplitStories(t *testing.T) {
	for name, story := range splitStories {
		for _, spec := range lineSpecs {
			r := newApartRun(t, spec)
			a, b := r.tables[0], r.tables[1]
			r.take(a, 20)
			r.merge(b, r.export(a))
			story.tell(r, a, b)
			r.merge(a, r.export(b))
			if used := r.used(a); used != story.want {
				t.Errorf("%s, %v: %d are counted, want %d", name, spec.Algorithm, used, story.want)
			}
			check(t, a)
		}
	}
}

// Such usage comes from an older release, a backup or a counter with another name.
func TestASplitAddsToUsageWithoutALine(t *testing.T) {
	for _, spec := range lineSpecs {
		r := newApartRun(t, spec)
		a, b := r.tables[0], r.tables[1]
		r.take(r.tables[2], 20)
		old := r.export(r.tables[2]).withoutLines()
		r.merge(a, old)
		r.merge(b, old)
		r.take(a, 30)
		r.take(b, 10)
		r.merge(a, r.export(b))
		want := int64(60)
		if r.rule.Slides() {
			want = 50
		}
		r.merge(a, r.export(a).withoutLines())
		if used := r.used(a); used != want {
			t.Errorf("%v: %d are counted, want %d", spec.Algorithm, used, want)
		}
	}
}

func TestOverlappingProcessesAddUp(t *testing.T) {
	r := newApartRun(t, lineSpecs[0])
	old, next := r.tables[0], r.tables[1]
	next.CountApart(true)
	r.beginLine(old, false)
	r.beginLine(next, false)
	for range 3 {
		r.take(old, 5)
		r.merge(next, r.export(old))
		r.take(next, 2)
	}
	if used := r.used(next); used != 21 {
		t.Errorf("%d are counted, want 21", used)
	}
}

func TestRuleNumbersDoNotRunOver(t *testing.T) {
	tab := holding(Config{})
	tab.rules.mostInUse = 1
	first, second := mustRule(t, lineSpecs[0]), mustRule(t, lineSpecs[1])
	decide(t, tab, start, on(tab, "a", first))
	decide(t, tab, start, on(tab, "b", first))
	if _, err := answer(tab, start, on(tab, "a", second)); !errors.Is(err, ErrFull) {
		t.Errorf("a check under another rule: %v", err)
	}
	copied := Entry{ID: on(tab, "c", second).ID, Name: []byte("c"), Rule: second, State: algorithm.Shipped{Log: []algorithm.Stamp{{Cost: 1}}}}
	if err := tab.Import(0, start, []Entry{copied}); !errors.Is(err, ErrFull) {
		t.Errorf("a copy under another rule: %v", err)
	}
}

func TestASlotKeepsItsLineBesideTheLargestNumbers(t *testing.T) {
	for _, line := range []Line{noLine, 1, 1 << lineBitsInName, maxLine, branched} {
		s := slot{rule: maxRuleNumber | allFlags}
		s.setLine(line)
		s.setNameAt(uint32(NewTable(Config{}).layout.maxText))
		if s.line() != line || s.nameAt() != nameMask || s.rule.number() != maxRuleNumber || s.rule|lineFlags != maxRuleNumber|allFlags {
			t.Errorf("line %d: %+v", line, s)
		}
	}
}

// Whatever lines a counter comes with, the table stays sound.
func FuzzLines(f *testing.F) {
	f.Add([]byte{4})
	f.Add([]byte("\x05\x02\x02\x06\x64\x05\x03\x01\x09\x00\x03\x08\x01\x01\x07\x00\x00"))
	f.Add([]byte(strings.Repeat("\xff", 12)))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		for _, spec := range lineSpecs {
			r := newApartRun(t, spec)
			r.take(r.tables[0], 20)
			entries := r.export(r.tables[0]).entries
			if _, err := ReadLines(encoded, entries); err != nil {
				return
			}
			for _, tab := range r.tables[:2] {
				imported(t, tab, 0, r.now, entries)
				r.take(tab, 1)
				r.export(tab)
				check(t, tab)
			}
		}
	})
}
