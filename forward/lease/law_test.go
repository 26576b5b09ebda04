package lease

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

var seeds = flag.Int("lease.seeds", 5, "how many runs each algorithm has in each case")

const (
	ms       = int64(time.Millisecond)
	capacity = 4000
	window   = 2 * time.Second
)

func algorithms(t testing.TB) (all []*limit.Rule) {
	for _, spec := range []limit.Spec{
		{Algorithm: limit.TokenBucket}, {Algorithm: limit.LeakyBucket, Burst: capacity - 1, Police: true},
		{Algorithm: limit.FixedWindow}, {Algorithm: limit.SlidingWindowLog}, {Algorithm: limit.SlidingWindowCounter},
	} {
		spec.Limit, spec.Window = capacity, window
		r, err := limit.NewRule(spec)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	return all
}

// faults says what goes wrong in a run.
type faults struct {
	network  bool // messages are lost, doubled and late
	gateways bool // they crash, and stand still
	moves    bool // the counter goes to the standby, with all that it has
	crashes  bool // the owner is lost, and the standby has what it was sent: everything that was answered

	refusals bool // other limits refuse some checks that a lease has admitted

	deafHeir bool // planted: copies do not say what is lent
}

// world is gateways, an owner and its standby: the real borrowers, tables and algorithms in virtual time.
type world struct {
	faults
	*rand.Rand
	rule            *limit.Rule
	now             int64
	holder, standby *owner.Table
	gateways        []*gateway
	pending         []event

	asked, uses []use
	leased      int
}

type gateway struct {
	*Borrower
	due, asleep int64
}

type event struct {
	at int64
	do func()
}

type use struct{ at, cost int64 }

func newWorld(rule *limit.Rule, seed int, f faults) *world {
	w := &world{faults: f, Rand: rand.New(rand.NewPCG(uint64(seed), 1)), rule: rule, now: int64(1000 * window), gateways: make([]*gateway, 4)}
	w.holder, w.standby = newTable(owner.Holding), newTable(owner.Replica)
	for i := range w.gateways {
		w.start(i)
	}
	return w
}

func newTable(phase owner.Phase) *owner.Table {
	t := owner.NewTable(owner.Config{Partitions: 1})
	t.SetPhase(0, phase)
	return t
}

func (w *world) start(i int) {
	g := new(gateway)
	g.Borrower = NewBorrower(func() { g.due = 0 })
	w.gateways[i] = g
}

func (w *world) call(cost int64) *owner.Call {
	name := []byte("counter")
	return &owner.Call{ID: owner.Seed(1).ID(name), Charge: limit.Charge{Counter: name, Rule: w.rule, Cost: cost}}
}

// run lets so much time pass, in which load says how many checks come in each millisecond, on average.
func (w *world) run(d time.Duration, load func(passed time.Duration) float64) {
	for passed := time.Duration(0); passed < d; passed += time.Millisecond {
		w.now += ms
		w.deliver()
		w.harm()
		for _, g := range w.gateways {
			if w.now >= g.due && w.now >= g.asleep {
				w.tick(g)
			}
		}
		for n := load(passed) + w.Float64(); n >= 1; n-- {
			w.check(w.gateways[min(w.IntN(len(w.gateways)), w.IntN(len(w.gateways)))], 1+int64(w.IntN(20)/19))
		}
		if w.IntN(50) == 0 {
			w.holder.Sweep(w.now, 1)
			w.standby.Sweep(w.now, 1)
		}
	}
}

func (w *world) check(g *gateway, cost int64) {
	if w.now < g.asleep {
		return
	}
	c := w.call(cost)
	var v limit.Verdict
	if g.Take(w.now, c, &v) {
		if taken := w.now; w.refusals && w.IntN(10) == 0 { // another limit refuses, at once or in a while; a refund would be lost
			w.after(w.Int64N(30)*ms, func() { g.Return(taken, c) })
			return
		}
		w.leased++
	} else if _ = w.holder.Decide(w.now, c, &v); v.Allowed {
		w.replicate()
	}
	if w.asked = append(w.asked, use{w.now, cost}); v.Allowed {
		w.uses = append(w.uses, use{w.now, cost})
	}
}

func (w *world) tick(g *gateway) {
	var due []Request
	due, g.due = g.Due(w.now)
	for _, r := range due {
		w.after(20*ms, func() { g.Answer(&r, nil) }) // the deadline; a reply may come all the same
		w.send(func() {
			reply, _ := w.holder.Lend(w.now, w.call(0), &r.Request)
			w.replicate()
			w.send(func() { g.Answer(&r, &reply) })
		})
	}
}

func (w *world) send(arrive func()) {
	if !w.network {
		w.after(ms, arrive)
		return
	}
	for range []int{0, 1, 1, 1, 1, 1, 1, 2}[w.IntN(8)] {
		w.after([]int64{1, 1, 1, 2, 5, 15, 30, 300}[w.IntN(8)]*ms, arrive)
	}
}

func (w *world) after(d int64, do func()) { w.pending = append(w.pending, event{w.now + d, do}) }

func (w *world) deliver() {
	slices.SortStableFunc(w.pending, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for len(w.pending) > 0 && w.pending[0].at <= w.now {
		e := w.pending[0]
		w.pending = w.pending[1:]
		e.do()
	}
}

// replicate is durability: sync, where it matters.
func (w *world) replicate() {
	if w.crashes {
		w.copy()
	}
}

func (w *world) copy() {
	entries := w.holder.ExportThese(0, w.now, []owner.ID{w.call(1).ID})
	if w.deafHeir && len(entries) > 0 {
		entries[0].Held = 0
	}
	if err := w.standby.Import(0, w.now, entries); err != nil {
		panic(err)
	}
}

func (w *world) harm() {
	if i := w.IntN(4000); w.faults.gateways && i < 8 {
		if i < 4 {
			w.start(i)
		} else {
			w.gateways[i-4].asleep = w.now + w.Int64N(400*ms)
		}
	}
	if w.moves && w.IntN(20) == 0 {
		w.copy()
	}
	if !w.moves && !w.crashes || w.IntN(700) > 0 {
		return
	}
	next := newTable(owner.Replica)
	if w.moves { // the old owner is the next standby
		w.copy()
		next = w.holder
		next.SetPhase(0, owner.Replica)
	}
	w.holder, w.standby = w.standby, next
	w.holder.SetPhase(0, owner.Holding)
	w.copy()
}

// admits returns the units of the uses that one counter admits, each at its own time, and of all.
func admits(rule *limit.Rule, uses []use) (admitted, all int64) {
	var s limit.State
	for _, u := range uses {
		var v limit.Verdict
		if s, v = rule.Take(s, u.at, u.cost); v.Allowed {
			admitted += u.cost
		}
		all += u.cost
	}
	return admitted, all
}

// uneven is pauses, loads around the limit of 2 a millisecond, and floods.
func (w *world) uneven() func(time.Duration) float64 {
	load := 0.0
	return func(time.Duration) float64 {
		if w.IntN(300) == 0 {
			load = []float64{0, 0, 0.5, 1.6, 2.4, 6, 30}[w.IntN(7)]
		}
		return load
	}
}

// excess is how many units a run has admitted that one counter would have refused.
func excess(rule *limit.Rule, seed int, f faults) (units int64, leased int) {
	w := newWorld(rule, seed, f)
	w.run(4*window, w.uneven())
	admitted, all := admits(rule, w.uses)
	return all - admitted, w.leased
}

func TestLawOneCounterAdmitsAllUses(t *testing.T) {
	for name, f := range map[string]faults{
		"nothing": {}, "refusals": {refusals: true}, "network and gateways": {network: true, gateways: true},
		"moves": {network: true, gateways: true, moves: true}, "crashes": {network: true, crashes: true},
	} {
		for _, rule := range algorithms(t) {
			t.Run(fmt.Sprint(name, "/", rule.Algorithm), func(t *testing.T) {
				t.Parallel()
				runs, leased := *seeds, 0
				if f.crashes && rule.Algorithm == limit.SlidingWindowLog {
					runs = runs/10 + 1 // each admission copies the log
				}
				for seed := range runs {
					units, n := excess(rule, seed, f)
					if leased += n; units > 0 {
						t.Errorf("seed %d: %d units too many", seed, units)
					}
				}
				if leased < 100*runs {
					t.Errorf("only %d checks were admitted by leases", leased)
				}
			})
		}
	}
}

// The law can be broken: it is not enough that a counter travels with what is lent charged.
func TestAnHeirHasToHoldWhatIsLent(t *testing.T) {
	for seed := range 100 {
		for _, rule := range algorithms(t) {
			if units, _ := excess(rule, seed, faults{network: true, moves: true, deafHeir: true}); units > 0 {
				return
			}
		}
	}
	t.Error("no run has admitted too much")
}

func TestLeasesRefuseLittle(t *testing.T) {
	for _, rule := range algorithms(t) {
		for _, test := range []struct{ load, admitted, leased float64 }{{0.8, 1, 0.85}, {1.2, 0.98, 0}} {
			w := newWorld(rule, 1, faults{})
			w.run(5*window, func(time.Duration) float64 { return test.load * 2 / 1.05 })
			perfect, _ := admits(rule, w.asked)
			_, got := admits(rule, w.uses)
			admitted, leased := float64(got)/float64(perfect), float64(w.leased)/float64(len(w.uses))
			t.Logf("%v at %.0f %%: %.1f %% of what one counter admits, %.1f %% by leases", rule.Algorithm, 100*test.load, 100*admitted, 100*leased)
			if admitted < test.admitted || leased < test.leased {
				t.Errorf("%v: want %v and %v", rule.Algorithm, test.admitted, test.leased)
			}
		}
	}
}

// Many short leases, of which little is spent: neither the owner nor its standby is left with what was only lent.
func TestWhatIsNotSpentComesBack(t *testing.T) {
	const large = 100_000
	for _, algorithm := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog} {
		rule, _ := limit.NewRule(limit.Spec{Algorithm: algorithm, Limit: large, Window: 1000 * time.Hour})
		w := newWorld(rule, 1, faults{})
		for range 20 {
			w.run(20*time.Millisecond, func(time.Duration) float64 { return 4 })
			for range 150 {
				w.run(10*time.Millisecond, func(time.Duration) float64 { return 0 })
				w.copy()
			}
		}
		w.standby.SetPhase(0, owner.Holding)
		_, used := admits(rule, w.uses)
		for table, most := range map[*owner.Table]int64{w.holder: 0, w.standby: 400} {
			var v limit.Verdict
			look := w.call(1)
			look.Mode = limit.Peek
			_ = table.Decide(w.now, look, &v)
			if missing := large - used - v.Remaining; missing < 0 || missing > most || w.leased == 0 || w.gateways[0].Len() > 0 {
				t.Errorf("%v: %d units are missing, want at most %d; %d checks by leases", algorithm, missing, most, w.leased)
			}
		}
	}
}

// flood has all gateways ask for a while.
func (w *world) flood(d time.Duration) { w.run(d, func(time.Duration) float64 { return 8 }) }

func TestAnHeirHoldsLeasesOfAnEarlierRule(t *testing.T) {
	large, _ := limit.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: capacity, Window: time.Hour})
	small, _ := limit.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 399, Window: time.Hour})
	w := newWorld(large, 1, faults{})
	w.flood(20 * time.Millisecond)
	w.rule = small
	var v limit.Verdict
	_ = w.holder.Decide(w.now, w.call(1), &v)
	w.copy()
	entries := w.standby.ExportThese(0, w.now+900*ms, []owner.ID{w.call(1).ID})
	if !v.Allowed || entries[0].Rule != small || entries[0].Held == 0 {
		t.Errorf("%+v; the heir has %+v", v, entries)
	}
}

func TestAReplicaRefusesWhatTheOwnerWould(t *testing.T) {
	rule, _ := limit.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: capacity, Window: time.Hour})
	w := newWorld(rule, 1, faults{})
	for range 70 {
		w.flood(10 * time.Millisecond)
		w.copy()
	}
	if !w.standby.Refuses(w.now, w.call(1), new(limit.Verdict)) || w.leased == 0 {
		t.Errorf("it would admit after %d uses", len(w.uses))
	}
}

func TestOnlyWhatIsNotReportedIsReturned(t *testing.T) {
	w := newWorld(algorithms(t)[0], 1, faults{})
	for w.flood(50 * time.Millisecond); len(w.pending) > 0; w.deliver() {
		w.now += ms
	}
	g, first, second := w.gateways[0], w.now, w.now+20*ms
	var v limit.Verdict
	took := g.Take(first, w.call(1), &v)
	reports, _ := g.Due(first + 15*ms)
	if took = took && g.Take(second, w.call(1), &v); !took || len(reports) != 1 {
		t.Fatalf("no lease: %v", reports)
	}
	if g.Return(first, w.call(1)) || !g.Return(second, w.call(1)) {
		t.Error("the first check was reported, and the second was not")
	}
}

func TestNothingIsSpentAfterASleep(t *testing.T) {
	w := newWorld(algorithms(t)[0], 1, faults{})
	w.flood(50 * time.Millisecond)
	g := w.gateways[0]
	g.Expire()
	if w.deliver(); g.Take(w.now, w.call(1), new(limit.Verdict)) {
		t.Error("a lease from before the sleep admits")
	}
	before := w.leased
	w.gateways = w.gateways[:1]
	if w.flood(50 * time.Millisecond); w.leased == before {
		t.Error("the lease is not renewed")
	}
}
