package owner

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	heldLimit  = 100
	heldWindow = 10 * time.Second
)

func reservable() (all []*algorithm.Rule) {
	for _, spec := range []limit.Spec{
		{Algorithm: limit.TokenBucket}, {Algorithm: limit.LeakyBucket, Burst: heldLimit - 1, Police: true},
		{Algorithm: limit.FixedWindow}, {Algorithm: limit.SlidingWindowLog}, {Algorithm: limit.SlidingWindowCounter},
	} {
		spec.Limit, spec.Window = heldLimit, heldWindow
		r, _ := algorithm.NewRule(spec)
		all = append(all, r)
	}
	return all
}

// desk is one counter of a table, and one requester.
type desk struct {
	*Table
	rule   *algorithm.Rule
	now    int64
	serial uint64
}

func newDesk(rule *algorithm.Rule) *desk {
	d := &desk{Table: NewTable(Config{Partitions: 1}), rule: rule, now: 1000 * int64(heldWindow)}
	d.SetPhase(0, Holding)
	return d
}

func (d *desk) ask(mode algorithm.Mode, cost int64, kind algorithm.HoldKind, serial uint64) (v limit.Verdict) {
	c := Call{ID: Seed(1).ID([]byte("c")), Charge: algorithm.Charge{Counter: []byte("c"), Rule: d.rule, Cost: cost, Mode: mode}}
	if kind != algorithm.NoHold {
		c.Hold = algorithm.HoldRef{Requester: 7, Serial: serial, Kind: kind}
	}
	if err := d.Decide(d.now, &c, &v); err != nil {
		panic(err)
	}
	return v
}

func (d *desk) reserve(cost int64, kind algorithm.HoldKind) (limit.Verdict, uint64) {
	d.serial++
	return d.ask(algorithm.Take, cost, kind, d.serial), d.serial
}

func (d *desk) settle(serial uint64, cost int64) {
	d.ask(algorithm.Settle, cost, algorithm.Exact, serial)
}
func (d *desk) look() limit.Verdict { return d.ask(algorithm.Peek, 1, algorithm.NoHold, 0) }

func (d *desk) pass(t time.Duration, tend bool) {
	if d.now += int64(t); tend {
		d.TendHolds(d.now, func(uint64) (int64, time.Duration) { return d.now, time.Hour })
		d.Sweep(d.now, 1)
	}
}

// call is a request that was admitted.
type call struct {
	serial         uint64
	at, held, cost int64
}

// play makes random requests, and settles all. With over, some cost more than they held.
func (d *desk) play(t *rapid.T, over bool) (calls []call) {
	var running []int
	end := func(k int) {
		c := calls[running[k]]
		before := d.look().Remaining
		d.settle(c.serial, c.cost)
		after := d.look()
		d.settle(c.serial, c.cost+1)
		if again := d.look(); again != after || after.Remaining > before+c.held {
			t.Fatalf("law 3: %d were left; %+v after %+v, and %+v after a second Settle", before, after, c, again)
		}
		running = slices.Delete(running, k, k+1)
	}
	t.Repeat(map[string]func(*rapid.T){
		"pass": func(t *rapid.T) {
			d.pass(time.Duration(rapid.Int64Range(0, 12_000).Draw(t, "ms"))*time.Millisecond, rapid.Bool().Draw(t, "tend"))
		},
		"check": func(t *rapid.T) {
			if cost := rapid.Int64Range(1, 40).Draw(t, "cost"); d.ask(algorithm.Take, cost, algorithm.NoHold, 0).Allowed {
				calls = append(calls, call{at: d.now, cost: cost})
			}
		},
		"reserve": func(t *rapid.T) {
			before := d.look()
			left, kind, cost := before.Remaining, rapid.SampledFrom([]algorithm.HoldKind{algorithm.Exact, algorithm.Guess}).Draw(t, "kind"), rapid.Int64Range(1, 120).Draw(t, "cost")
			v, serial := d.reserve(cost, kind)
			takesTheRest := kind == algorithm.Guess && before.InUse == 0 && left > 0
			if v.Allowed != (cost <= left || takesTheRest) || v.Allowed && v.Held != min(cost, left) {
				t.Fatalf("law 4: %+v for %d, with %d left", v, cost, left)
			}
			if kind == algorithm.Guess && !v.Allowed && left > 0 && (v.Reason != limit.InUse || v.RetryAfter != 0) {
				t.Fatalf("%+v, although the end of the running requests would admit it", v)
			}
			if most := v.Held; v.Allowed {
				if over {
					most *= 5
				}
				running, calls = append(running, len(calls)), append(calls, call{serial, d.now, v.Held, rapid.Int64Range(0, most).Draw(t, "spent")})
			}
		},
		"settle": func(t *rapid.T) {
			if len(running) > 0 {
				end(rapid.IntRange(0, len(running)-1).Draw(t, "which"))
			}
		},
	})
	for len(running) > 0 {
		end(0)
	}
	return calls
}

func everyReservable(t *testing.T, law func(*rapid.T, *desk)) {
	for _, rule := range reservable() {
		t.Run(rule.Algorithm.String(), rapid.MakeCheck(func(t *rapid.T) { law(t, newDesk(rule)) }))
	}
}

func TestLawThePlainRuleAdmitsAllTrueCosts(t *testing.T) {
	everyReservable(t, func(t *rapid.T, d *desk) {
		var s algorithm.State
		for _, c := range d.play(t, false) {
			var v limit.Verdict
			if s, v = d.rule.Take(s, c.at, c.cost); !v.Allowed && c.cost > 0 {
				t.Fatalf("%+v does not fit: %+v", c, v)
			}
		}
	})
}

func TestLawWhenAllIsSettledNothingStays(t *testing.T) {
	everyReservable(t, func(t *rapid.T, d *desk) {
		d.play(t, true)
		if v := d.look(); v.InUse != 0 || d.Stats().Holds != 0 {
			t.Fatalf("%+v", v)
		}
		for range 2 { // the owner remembers settled serials for two reports
			d.pass(time.Second, false)
			d.CompareHolds(d.now, 7, nil)
		}
		if d.pass(2*heldWindow, true); d.look().Remaining != heldLimit || d.Stats().Counters != 0 || d.Stats().Bytes != 0 {
			t.Fatalf("%+v, %+v", d.look(), d.Stats())
		}
	})
}

func TestACostBeyondTheHoldIsChargedBeyondTheLimit(t *testing.T) {
	for _, rule := range reservable() {
		d := newDesk(rule)
		_, serial := d.reserve(10, algorithm.Guess)
		d.settle(serial, limit.MaxCost)
		if v := d.look(); v.Allowed || v.Reason != limit.NoReason || v.RetryAfter < heldWindow || v.RetryAfter > 2*heldWindow {
			t.Errorf("%v: %+v", rule.Algorithm, v)
		}
	}
}

// A call that outlasts the window takes its estimate from the one in which it began, and nothing from the others.
func TestALongCallLapses(t *testing.T) {
	for _, rule := range reservable() {
		d := newDesk(rule)
		_, serial := d.reserve(heldLimit, algorithm.Exact)
		if v := d.look(); v.Reason != limit.InUse || v.RetryAfter != 0 || v.InUse != heldLimit {
			t.Errorf("%v: %+v", rule.Algorithm, v)
		}
		for range 3 {
			d.pass(heldWindow, true)
		}
		free := d.look().Remaining
		if d.settle(serial, heldLimit+7); free != heldLimit || d.look().Remaining != heldLimit-7 {
			t.Errorf("%v: %d were free, and then %+v", rule.Algorithm, free, d.look())
		}
	}
}

func slots3() *algorithm.Rule {
	r, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 3})
	return r
}

func TestLawMergingHoldsIsAUnion(t *testing.T) {
	rule := reservable()[0]
	hold := rapid.Custom(func(t *rapid.T) Hold {
		h := Hold{Requester: rapid.Uint64Range(1, 2).Draw(t, "holder"), Serial: rapid.Uint64Range(1, 4).Draw(t, "serial"), State: HoldState(rapid.IntRange(0, 3).Draw(t, "state"))}
		if h.State != Settled {
			h.Name, h.Rule, h.Units = []byte(fmt.Sprint(h.Serial%2)), rule, rapid.Int64Range(1, 3).Draw(t, "units")
			h.ID = Seed(1).ID(h.Name)
		}
		return h
	})
	merged := func(holds []Hold) []Hold {
		d := newDesk(rule)
		d.ImportHolds(0, d.now, holds)
		all := d.ExportHolds(0, d.now)
		slices.SortFunc(all, func(a, b Hold) int {
			return cmp.Or(cmp.Compare(a.Requester, b.Requester), cmp.Compare(a.Serial, b.Serial))
		})
		return all
	}
	rapid.Check(t, func(t *rapid.T) {
		holds := rapid.SliceOf(hold).Draw(t, "holds")
		one, other := merged(holds), merged(rapid.Permutation(slices.Concat(holds, holds)).Draw(t, "again"))
		if fmt.Sprint(one) != fmt.Sprint(other) {
			t.Fatalf("%v, and in another order %v", one, other)
		}
		for _, h := range holds {
			if !slices.ContainsFunc(one, func(m Hold) bool { return m.Requester == h.Requester && m.Serial == h.Serial && m.State >= h.State }) {
				t.Fatalf("%v lacks %v", one, h)
			}
		}
	})
}

func TestAnAskThatComesTwiceTakesOneSlot(t *testing.T) {
	d := newDesk(slots3())
	for range 2 {
		if v := d.ask(algorithm.Take, 1, algorithm.Exact, 1); !v.Allowed || v.Held != 1 || v.InUse != 1 || v.Remaining != 2 {
			t.Errorf("%+v", v)
		}
	}
	d.settle(1, 0)
	if v := d.ask(algorithm.Take, 1, algorithm.Exact, 1); v.Allowed {
		t.Errorf("after its end: %+v", v)
	}
	for range 2 {
		d.pass(time.Second, true)
		d.CompareHolds(d.now, 7, nil)
	}
	d.ask(algorithm.Take, 1, algorithm.Exact, 1) // it comes when its end is forgotten
	if differing := d.CompareHolds(d.now, 7, nil); len(differing) != 1 {
		t.Errorf("the owner has a slot that its holder has not, and %v differ", differing)
	}
	if d.Reconcile(d.now, 7, &HoldList{Last: 1}); d.look().InUse != 0 || len(d.CompareHolds(d.now, 7, nil)) > 0 {
		t.Errorf("%+v", d.look())
	}
}

func TestWhatWasBeingAskedForIsJudgedWhenItComes(t *testing.T) {
	d := newDesk(slots3())
	var holds []Hold
	for serial := range uint64(4) {
		holds = append(holds, Hold{Requester: 7, Serial: serial + 1, State: Running, ID: Seed(1).ID([]byte("c")), Name: []byte("c"), Rule: d.rule, Units: 1})
	}
	holds[3].State = Doubtful
	d.ImportHolds(0, d.now, holds)
	if v := d.ask(algorithm.Take, 1, algorithm.Exact, 4); v.Allowed || v.Reason != limit.InUse {
		t.Errorf("three others run: %+v", v)
	}
	if d.settle(1, 0); !d.ask(algorithm.Take, 1, algorithm.Exact, 4).Allowed || d.look().InUse != 3 {
		t.Errorf("two others run: %+v", d.look())
	}
}

func TestAPlainCheckTakesNoSlot(t *testing.T) {
	d := newDesk(slots3())
	if v := d.ask(algorithm.Take, 1, algorithm.NoHold, 0); !v.Allowed || d.Stats().Counters != 0 {
		t.Errorf("%+v, %+v", v, d.Stats())
	}
	for range 3 {
		d.reserve(1, algorithm.Exact)
	}
	if v := d.ask(algorithm.Take, 1, algorithm.NoHold, 0); v.Allowed || v.Reason != limit.InUse || v.InUse != 3 {
		t.Errorf("%+v", v)
	}
	if v, _ := d.reserve(1, algorithm.Resumed); !v.Allowed || v.InUse != 4 {
		t.Errorf("a request that runs already: %+v", v)
	}
}

func TestHoldsTakeTheirTurnsInAQueue(t *testing.T) {
	rule, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Second, Burst: 5})
	d := newDesk(rule)
	for turn := range time.Duration(3) {
		if v, _ := d.reserve(1, algorithm.Exact); v.Delay != turn*time.Second {
			t.Errorf("%d: %+v", turn, v)
		}
	}
	if v := d.ask(algorithm.Take, 1, algorithm.NoHold, 0); v.Delay != 3*time.Second {
		t.Errorf("a plain check: %+v", v)
	}
}

func TestADoubtfulHoldIsNeverCharged(t *testing.T) {
	d := newDesk(reservable()[4])
	d.ImportHolds(0, d.now, []Hold{{Requester: 7, Serial: 1, State: Doubtful, ID: Seed(1).ID([]byte("c")), Name: []byte("c"), Rule: d.rule, Units: 1e6}})
	d.pass(heldWindow, true)
	if d.settle(1, 0); d.look().Remaining != heldLimit {
		t.Errorf("%+v", d.look())
	}
}

func TestAGroupThatNamesACounterTwiceHoldsBothEstimates(t *testing.T) {
	d := newDesk(reservable()[0])
	calls, results := make([]Call, 2), make([]Result, 2)
	for i := range calls {
		ref := algorithm.HoldRef{Requester: 7, Serial: uint64(i + 1), Kind: algorithm.Guess}
		calls[i] = Call{ID: Seed(1).ID([]byte("c")), Joined: i > 0}
		calls[i].Charge = algorithm.Charge{Counter: []byte("c"), Rule: d.rule, Cost: 60, Hold: ref, Mode: algorithm.Take}
	}
	d.DecideFrame(d.now, calls, results)
	if results[0].Verdict.Held != 60 || results[1].Verdict.Held != 40 {
		t.Errorf("%+v", results)
	}
}
