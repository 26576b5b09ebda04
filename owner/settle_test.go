package owner

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// stored returns the state of the desk's counter, as it would go to a replica or to disk.
func (d *desk) stored() (w algorithm.Shipped) {
	each(d.Table, 0, func(_ []byte, rule *algorithm.Rule, s algorithm.State) bool {
		w = rule.Ship(s, d.now)
		return true
	})
	return w
}

// move gives the counter to a new table. After a crash, the holds come from their requester, to which they all run.
func (d *desk) move(crash bool) {
	state, holds := d.rule.Receive(d.stored(), d.now), d.ExportHolds(0, d.now)
	d.Table = newDesk(d.rule).Table
	p := &d.partitions[0]
	if id := Seed(1).ID([]byte("c")); d.layout.makeRoom(p, id, []byte("c"), shapeOf(&state), beyondBound) {
		d.insert(p, id, []byte("c"), d.rule, &state)
	}
	for i := range holds {
		if crash && holds[i].State == Lapsed {
			holds[i].State = Running
		}
	}
	d.ImportHolds(0, d.now, holds)
}

// remainingAfter is the model: what a counter without holds has left after these calls.
func (d *desk) remainingAfter(calls []call) int64 {
	slices.SortStableFunc(calls, func(a, b call) int { return int(a.at - b.at) })
	var s algorithm.State
	for _, c := range calls {
		s = d.rule.Spend(s, c.at, algorithm.Held{}, c.cost)
	}
	return d.rule.Peek(s, d.now, 1).Remaining
}

// A window ends up as if each true cost had been charged when its call began. A bucket charges between the
// beginning and the end of the call. Running calls never leave more than their true costs would.
func TestLawOnlyTrueCostsAreCharged(t *testing.T) {
	everyReservable(t, func(t *rapid.T, d *desk) {
		var running, atStart, atEnd []call
		settle := func(i int) {
			c := running[i]
			d.settle(c.serial, c.cost)
			atEnd = append(atEnd, call{at: d.now, cost: c.cost})
			running = slices.Delete(running, i, i+1)
		}
		t.Repeat(map[string]func(*rapid.T){
			"pass": func(t *rapid.T) {
				d.pass(time.Duration(rapid.IntRange(0, 48).Draw(t, "quarters"))*time.Second/4, rapid.IntRange(0, 3).Draw(t, "tend") < 3)
			},
			"move": func(t *rapid.T) { d.move(rapid.Bool().Draw(t, "crash")) },
			"check": func(t *rapid.T) {
				if c := (call{at: d.now, cost: rapid.Int64Range(1, 40).Draw(t, "cost")}); d.ask(algorithm.Take, c.cost, algorithm.NoHold, 0).Allowed {
					atStart, atEnd = append(atStart, c), append(atEnd, c)
				}
			},
			"reserve": func(t *rapid.T) {
				if v, serial := d.reserve(rapid.Int64Range(1, heldLimit).Draw(t, "held"), algorithm.Exact); v.Allowed {
					c := call{serial, d.now, v.Held, rapid.Int64Range(0, v.Held).Draw(t, "cost")}
					running, atStart = append(running, c), append(atStart, c)
				}
			},
			"settle": func(t *rapid.T) {
				if len(running) > 0 {
					settle(rapid.IntRange(0, len(running)-1).Draw(t, "which"))
				}
			},
			"": func(t *rapid.T) {
				if got, most := d.look().Remaining, d.remainingAfter(atStart); got > most {
					t.Fatalf("%d remain, but the true costs leave %d", got, most)
				}
			},
		})
		for len(running) > 0 {
			settle(0)
		}
		most := d.remainingAfter(atStart)
		least := most
		if a := d.rule.Algorithm; a == limit.TokenBucket || a == limit.LeakyBucket {
			least = d.remainingAfter(atEnd)
		}
		if got := d.look().Remaining; got < least || got > most {
			t.Fatalf("%d remain, want %d to %d", got, least, most)
		}
	})
}

func TestAnEstimateIsNeverStored(t *testing.T) {
	for _, rule := range reservable() {
		d := newDesk(rule)
		d.reserve(90, algorithm.Exact)
		for range 12 {
			d.pass(heldWindow/4, true)
			if w := d.stored(); w.A != 0 || w.C != 0 || w.Log != nil {
				t.Errorf("%v: %+v", rule.Algorithm, w)
			}
		}
	}
}

func TestLongHoldsFade(t *testing.T) {
	for _, rule := range reservable() {
		d := newDesk(rule)
		d.reserve(60, algorithm.Exact)
		d.reserve(40, algorithm.Exact)
		d.pass(heldWindow, true)
		for quarter := int64(1); quarter <= 4; quarter++ {
			d.pass(heldWindow/4, true)
			want := 25 * quarter
			if rule.Algorithm == limit.FixedWindow || rule.Algorithm == limit.SlidingWindowLog {
				want = heldLimit
			}
			if got := d.look().Remaining; got != want {
				t.Errorf("%v, quarter %d: %d remain, want %d", rule.Algorithm, quarter, got, want)
			}
		}
	}
}

// A 0.2.0 node charges a hold's units when the hold expires, and then calls it Lapsed.
func TestUnitsThatAnOlderNodeChargedAreNotChargedAgain(t *testing.T) {
	for _, rule := range reservable() {
		d := newDesk(rule)
		d.ImportHolds(0, d.now, []Hold{{Requester: 7, Serial: 1, State: Lapsed, ID: Seed(1).ID([]byte("c")), Name: []byte("c"), Rule: rule, Units: 50, Age: heldWindow}})
		d.pass(time.Second, true)
		before := d.look().Remaining
		d.settle(1, 57)
		if after := d.look().Remaining; before != heldLimit || after != heldLimit-7 {
			t.Errorf("%v: %d remain, and then %d", rule.Algorithm, before, after)
		}
	}
}

func TestLengtheningAWindowKeepsItsHolds(t *testing.T) {
	for _, alg := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowCounter, limit.SlidingWindowLog} {
		for _, tend := range []bool{false, true} {
			d := newDesk(mustRule(t, per(heldLimit, heldWindow, alg)))
			_, serial := d.reserve(50, algorithm.Exact)
			d.rule = mustRule(t, per(heldLimit, 10*heldWindow, alg))
			d.ask(algorithm.Take, 1, algorithm.NoHold, 0)
			d.pass(3*heldWindow, tend)
			before := d.look().Remaining
			d.settle(serial, 20)
			if after := d.look().Remaining; before != 49 || after != 79 {
				t.Errorf("%v: %d remain, and then %d", alg, before, after)
			}
		}
	}
}

// The old window is from second 10 to 20, and the new one from 16 to 32. The hold begins in second 11.
func TestAHoldMovesIntoANewWindowThatBeginsAfterIt(t *testing.T) {
	for _, alg := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowCounter} {
		for _, tend := range []bool{false, true} {
			d := newDesk(mustRule(t, per(heldLimit, heldWindow, alg)))
			d.pass(11*time.Second, tend)
			_, serial := d.reserve(50, algorithm.Exact)
			d.pass(7*time.Second, tend)
			d.rule = mustRule(t, per(heldLimit, 16*time.Second, alg))
			d.ask(algorithm.Take, 1, algorithm.NoHold, 0)
			d.pass(12*time.Second, tend)
			before := d.look().Remaining
			d.settle(serial, 20)
			if after := d.look().Remaining; before != 49 || after != 79 {
				t.Errorf("%v: %d remain, and then %d", alg, before, after)
			}
		}
	}
}

func TestAnotherLimitDoesNotProlongAHold(t *testing.T) {
	d := newDesk(mustRule(t, per(heldLimit, heldWindow, limit.SlidingWindowCounter)))
	d.reserve(50, algorithm.Exact)
	d.pass(heldWindow+time.Second, true)
	d.rule = mustRule(t, per(2*heldLimit, heldWindow, limit.SlidingWindowCounter))
	d.ask(algorithm.Take, 1, algorithm.NoHold, 0)
	d.pass(4*time.Second, true)
	if got := d.look().InUse; got != 25 {
		t.Errorf("%d units count in the middle of the next window, want 25", got)
	}
}

func TestManyHoldsFadeLessOften(t *testing.T) {
	const holds, units = 10_000, 100
	d := newDesk(mustRule(t, per(holds*units, heldWindow, limit.SlidingWindowCounter)))
	for range holds {
		d.reserve(units, algorithm.Exact)
	}
	d.pass(heldWindow, true)
	for i, faded := range []int64{0, 2, 2, 4} {
		d.pass(100*time.Millisecond, true)
		if got, want := d.look().InUse, holds*(units-faded); got != want {
			t.Errorf("after %d ticks, %d units count, want %d", i+1, got, want)
		}
	}
}

// BenchmarkFadeHolds measures how long a partition is locked while 100,000 holds of one counter fade.
func BenchmarkFadeHolds(b *testing.B) {
	const holds, units = 100_000, 1000
	for _, alg := range []limit.Algorithm{limit.SlidingWindowCounter, limit.TokenBucket} {
		b.Run(alg.String(), func(b *testing.B) {
			d := newDesk(mustRule(b, per(holds*units, time.Hour, alg)))
			for range holds {
				d.reserve(units, algorithm.Exact)
			}
			d.now += int64(time.Hour)
			for b.Loop() {
				d.now++
				d.fadeHolds(&d.partitions[0], d.now)
			}
		})
	}
}
