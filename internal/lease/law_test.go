package lease

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

var seeds = flag.Int("lease.seeds", 1, "how many runs each algorithm has in each case")

const (
	ms       = time.Millisecond
	capacity = 4000
	window   = 2 * time.Second
)

var (
	reliable = simkit.Reliable(ms)
	lossy    = simkit.Link{
		Copies: []int{0, 1, 1, 1, 1, 1, 1, 2},
		Delays: []time.Duration{ms, ms, ms, 2 * ms, 5 * ms, 15 * ms, 30 * ms, 300 * ms},
	}
)

func algorithms() []*algorithm.Rule { return simkit.Rules(capacity, window, limit.ScopeRegion) }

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
	simkit.Queue
	rule            *algorithm.Rule
	holder, standby *owner.Table
	gateways        []*gateway

	asked, uses []simkit.Use
	leased      int
}

type gateway struct {
	*Borrower
	due, asleep int64
}

func newWorld(rule *algorithm.Rule, seed int, f faults) *world {
	w := &world{faults: f, Rand: rand.New(rand.NewPCG(uint64(seed), 1)), rule: rule, gateways: make([]*gateway, 4)}
	w.Now = int64(1000 * window)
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
	return &owner.Call{ID: owner.Seed(1).ID(name), Charge: algorithm.Charge{Counter: name, Rule: w.rule, Cost: cost}}
}

// run lets so much time pass, in which load says how many checks come in each millisecond, on average.
func (w *world) run(d time.Duration, load func(passed time.Duration) float64) {
	for passed := time.Duration(0); passed < d; passed += time.Millisecond {
		w.Advance(ms)
		w.harm()
		for _, g := range w.gateways {
			if w.Now >= g.due && w.Now >= g.asleep {
				w.tick(g)
			}
		}
		for n := load(passed) + w.Float64(); n >= 1; n-- {
			w.check(w.gateways[min(w.IntN(len(w.gateways)), w.IntN(len(w.gateways)))], 1+int64(w.IntN(20)/19))
		}
		if w.IntN(50) == 0 {
			w.holder.Sweep(w.Now, 1)
			w.standby.Sweep(w.Now, 1)
		}
	}
}

func (w *world) check(g *gateway, cost int64) {
	if w.Now < g.asleep {
		return
	}
	c := w.call(cost)
	var v limit.Verdict
	if g.Take(w.Now, c, &v) {
		if taken := w.Now; w.refusals && w.IntN(10) == 0 { // another limit refuses, at once or in a while; a refund would be lost
			w.After(time.Duration(w.Int64N(30))*ms, func() { g.Return(taken, c) })
			return
		}
		w.leased++
	} else {
		_ = w.holder.Decide(w.Now, c, &v)
		if v.Allowed {
			w.replicate()
		}
	}
	w.asked = append(w.asked, simkit.Use{At: w.Now, Cost: cost})
	if v.Allowed {
		w.uses = append(w.uses, simkit.Use{At: w.Now, Cost: cost})
	}
}

func (w *world) tick(g *gateway) {
	var due []Request
	due, g.due = g.Due(w.Now)
	for _, r := range due {
		w.After(20*ms, func() { g.Answer(&r, nil) }) // the deadline; a reply may come all the same
		w.send(func() {
			reply, _ := w.holder.Lend(w.Now, w.call(0), &r.Request)
			w.replicate()
			w.send(func() { g.Answer(&r, &reply) })
		})
	}
}

func (w *world) send(arrive func()) {
	link := reliable
	if w.network {
		link = lossy
	}
	link.Send(&w.Queue, w.Rand, arrive)
}

// replicate is durability: sync, where it matters.
func (w *world) replicate() {
	if w.crashes {
		w.copy()
	}
}

func (w *world) copy() {
	entries := w.holder.ExportThese(0, w.Now, []owner.ID{w.call(1).ID})
	if w.deafHeir && len(entries) > 0 {
		entries[0].Held = 0
	}
	if err := w.standby.Import(0, w.Now, entries); err != nil {
		panic(err)
	}
}

func (w *world) harm() {
	if i := w.IntN(4000); w.faults.gateways && i < 8 {
		if i < 4 {
			w.start(i)
		} else {
			w.gateways[i-4].asleep = w.Now + w.Int64N(int64(400*ms))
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

// uneven is pauses, loads around the limit of 2 a millisecond, and floods.
func (w *world) uneven() func(time.Duration) float64 {
	load := 0.0
	return func(time.Duration) float64 {
		if w.IntN(300) == 0 {
			load = simkit.Pick(w.Rand, 0, 0, 0.5, 1.6, 2.4, 6, 30)
		}
		return load
	}
}

// excess is how many units a run has admitted that one counter would have refused.
func excess(rule *algorithm.Rule, seed int, f faults) (units int64, leased int) {
	w := newWorld(rule, seed, f)
	w.run(4*window, w.uneven())
	admitted, all := simkit.Replay(rule, w.uses)
	return all - admitted, w.leased
}

func TestLawOneCounterAdmitsAllUses(t *testing.T) {
	for name, f := range map[string]faults{
		"nothing": {}, "refusals": {refusals: true}, "network and gateways": {network: true, gateways: true},
		"moves": {network: true, gateways: true, moves: true}, "crashes": {network: true, crashes: true},
	} {
		for _, rule := range longtest.Sample(3, algorithms()) {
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
	longtest.Skip(t)
	for seed := range 100 {
		for _, rule := range algorithms() {
			if units, _ := excess(rule, seed, faults{network: true, moves: true, deafHeir: true}); units > 0 {
				return
			}
		}
	}
	t.Error("no run has admitted too much")
}

func TestLeasesRefuseLittle(t *testing.T) {
	for _, rule := range algorithms() {
		for _, test := range []struct{ load, admitted, leased float64 }{{0.8, 1, 0.85}, {1.2, 0.98, 0}} {
			w := newWorld(rule, 1, faults{})
			w.run(5*window, func(time.Duration) float64 { return test.load * 2 / 1.05 })
			perfect, _ := simkit.Replay(rule, w.asked)
			_, got := simkit.Replay(rule, w.uses)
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
	for _, alg := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog} {
		rule, _ := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: large, Window: 1000 * time.Hour})
		w := newWorld(rule, 1, faults{})
		for range 20 {
			w.run(20*time.Millisecond, func(time.Duration) float64 { return 4 })
			for range 150 {
				w.run(10*time.Millisecond, func(time.Duration) float64 { return 0 })
				w.copy()
			}
		}
		w.standby.SetPhase(0, owner.Holding)
		_, used := simkit.Replay(rule, w.uses)
		for table, most := range map[*owner.Table]int64{w.holder: 0, w.standby: 400} {
			var v limit.Verdict
			look := w.call(1)
			look.Mode = algorithm.Peek
			_ = table.Decide(w.Now, look, &v)
			if missing := large - used - v.Remaining; missing < 0 || missing > most || w.leased == 0 || w.gateways[0].Len() > 0 {
				t.Errorf("%v: %d units are missing, want at most %d; %d checks by leases", alg, missing, most, w.leased)
			}
		}
	}
}

// flood has all gateways ask for a while.
func (w *world) flood(d time.Duration) { w.run(d, func(time.Duration) float64 { return 8 }) }

func TestAnHeirHoldsLeasesOfAnEarlierRule(t *testing.T) {
	large, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: capacity, Window: time.Hour})
	small, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 399, Window: time.Hour})
	w := newWorld(large, 1, faults{})
	w.flood(20 * time.Millisecond)
	w.rule = small
	var v limit.Verdict
	_ = w.holder.Decide(w.Now, w.call(1), &v)
	w.copy()
	entries := w.standby.ExportThese(0, w.Now+int64(900*ms), []owner.ID{w.call(1).ID})
	if !v.Allowed || entries[0].Rule != small || entries[0].Held == 0 {
		t.Errorf("%+v; the heir has %+v", v, entries)
	}
}

func TestAReplicaRefusesWhatTheOwnerWould(t *testing.T) {
	rule, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: capacity, Window: time.Hour})
	w := newWorld(rule, 1, faults{})
	for range 70 {
		w.flood(10 * time.Millisecond)
		w.copy()
	}
	if !w.standby.Refuses(w.Now, w.call(1), new(limit.Verdict)) || w.leased == 0 {
		t.Errorf("it would admit after %d uses", len(w.uses))
	}
}

func TestOnlyWhatIsNotReportedIsReturned(t *testing.T) {
	w := newWorld(algorithms()[0], 1, faults{})
	w.flood(50 * time.Millisecond)
	w.Drain(ms)
	g, first, second := w.gateways[0], w.Now, w.Now+int64(20*ms)
	var v limit.Verdict
	took := g.Take(first, w.call(1), &v)
	reports, _ := g.Due(first + int64(15*ms))
	if took = took && g.Take(second, w.call(1), &v); !took || len(reports) != 1 {
		t.Fatalf("no lease: %v", reports)
	}
	if g.Return(first, w.call(1)) || !g.Return(second, w.call(1)) {
		t.Error("the first check was reported, and the second was not")
	}
}

func TestNothingIsSpentAfterASleep(t *testing.T) {
	w := newWorld(algorithms()[0], 1, faults{})
	w.flood(50 * time.Millisecond)
	g := w.gateways[0]
	g.Expire()
	w.Advance(0)
	if g.Take(w.Now, w.call(1), new(limit.Verdict)) {
		t.Error("a lease from before the sleep admits")
	}
	before := w.leased
	w.gateways = w.gateways[:1]
	if w.flood(50 * time.Millisecond); w.leased == before {
		t.Error("the lease is not renewed")
	}
}
