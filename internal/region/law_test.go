package region

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

var seeds = flag.Int("region.seeds", 1, "how many runs each algorithm has in each case")

const (
	step    = 5 * time.Millisecond
	way     = 75 * time.Millisecond // from one region to another
	whole   = 6000
	counter = "counter"
)

var (
	reliable = simkit.Reliable(way)
	lossy    = simkit.Link{
		Copies: []int{0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2},
		Delays: []time.Duration{way, way, way, way, way, 2 * way, 5 * way, 20 * way},
	}
)

// algorithms returns a global rule of each algorithm.
func algorithms(window time.Duration) []*algorithm.Rule {
	return simkit.Rules(whole, window, limit.ScopeGlobal)
}

// faults says what goes wrong in a run.
type faults struct {
	network  bool // messages are lost, doubled and late; links are cut, also in one direction
	moves    bool // counters go to other owners
	lists    bool // regions get other weights, each at its own time
	gateways bool // a node in each region borrows from its owner
	holds    bool // requests hold units, some for longer than a lease lasts
	older    bool // lenders ignore the fields that version 0.2.0 lacks

	hasty bool // planted: a region takes the part of a new list at once
}

// world is three regions with one counter: the real histories, tables, accounts and algorithms in virtual time.
type world struct {
	faults
	*rand.Rand
	simkit.Queue
	rule    *algorithm.Rule
	regions []*site
	cut     [3][3]int64 // until when nothing gets from one to the other

	asked, uses []simkit.Use
	requests    int
	serial      uint64 // of the latest hold
}

// site is one region.
type site struct {
	index   int
	rule    *algorithm.Rule // the whole limit, as this region knows it
	parts   *parts
	heard   map[string]*History
	table   *owner.Table
	before  []*owner.Table // owners that have given the counter away
	gateway *lease.Borrower

	deniedUntil int64 // the deny cache
}

func nameOf(i int) string { return string(rune('a' + i)) }

func newWorld(rule *algorithm.Rule, seed int, f faults) *world {
	w := &world{faults: f, Rand: rand.New(rand.NewPCG(uint64(seed), 2)), rule: rule}
	w.Now = 1000 * int64(rule.Window)
	for i := range 3 {
		s := &site{index: i, rule: rule, heard: map[string]*History{}, gateway: lease.NewBorrower(func() {})}
		s.parts, s.table = &parts{history: begin(nameOf(i), map[string]int64{"a": 1, "b": 1, "c": 1})}, s.newTable()
		w.regions = append(w.regions, s)
	}
	return w
}

func (s *site) newTable() *owner.Table {
	t := owner.NewTable(owner.Config{Partitions: 1})
	t.SetDebts(owner.Debts{Part: func(now int64, name []byte, _ *algorithm.Rule) (*algorithm.Rule, int64) {
		if string(name) != counter {
			return nil, 0
		}
		return s.parts.withGrace(now, s.rule)
	}})
	t.SetPhase(0, owner.Holding)
	var lenders []borrow.Lender
	for _, other := range []int{(s.index + 1) % 3, (s.index + 2) % 3} {
		lenders = append(lenders, borrow.Lender{Name: nameOf(other), RoundTrip: 2 * way})
	}
	t.SetLenders(lenders)
	return t
}

func (w *world) call(s *site, cost int64) *owner.Call {
	return &owner.Call{ID: owner.Seed(1).ID([]byte(counter)), Charge: algorithm.Charge{Counter: []byte(counter), Rule: s.parts.of(w.Now, s.rule), Cost: cost}}
}

// run lets so much time pass. load says how many checks come to a region, in times the limit's rate.
func (w *world) run(d time.Duration, load func(passed time.Duration, region int) float64) {
	perStep := whole * float64(step) / float64(w.rule.Window)
	for passed := time.Duration(0); passed < d; passed += step {
		w.Advance(step)
		w.harm()
		for _, s := range w.regions {
			for n := perStep*load(passed, s.index) + w.Float64(); n >= 1; n-- {
				w.check(s)
			}
			w.tick(s)
		}
	}
}

func (w *world) check(s *site) {
	cost := int64(1)
	if w.network && w.IntN(50) == 0 {
		cost += w.Int64N(20)
	}
	w.asked = append(w.asked, simkit.Use{At: w.Now, Cost: cost})
	var v limit.Verdict
	switch c := w.call(s, cost); {
	case w.gateways && w.IntN(4) > 0 && s.gateway.Take(w.Now, c, &v):
	case w.Now < s.deniedUntil:
	case w.holds && w.IntN(4) == 0:
		w.hold(s, c)
	default:
		_ = s.table.Decide(w.Now, c, &v)
		if !v.Allowed && cost == 1 {
			s.deniedUntil = w.Now + int64(min(v.RetryAfter, 5*time.Second))
		}
	}
	if v.Allowed {
		w.uses = append(w.uses, simkit.Use{At: w.Now, Cost: cost})
	}
}

// hold runs a request that costs at most what it holds. Its cost is a use at the time when it began.
func (w *world) hold(s *site, c *owner.Call) {
	c.Cost *= 4
	w.serial++
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: w.serial, Kind: algorithm.Exact}
	var v limit.Verdict
	_ = s.table.Decide(w.Now, c, &v)
	if !v.Allowed {
		return
	}
	cost := simkit.Pick(w.Rand, 1, c.Cost, c.Cost)
	w.uses = append(w.uses, simkit.Use{At: w.Now, Cost: cost})
	w.After(simkit.Pick(w.Rand, step, time.Second, 8*time.Second), func() { w.settle(s, c.Hold, cost) })
}

func (w *world) settle(s *site, h algorithm.HoldRef, cost int64) {
	c := w.call(s, cost)
	c.Mode, c.Hold = algorithm.Settle, h
	_ = s.table.Decide(w.Now, c, new(limit.Verdict))
}

func (w *world) tick(s *site) {
	due, _ := s.gateway.Due(w.Now)
	for _, r := range due {
		reply, _ := s.table.Lend(w.Now, w.call(s, 0), &r.Request)
		s.gateway.Answer(&r, &reply)
	}
	for _, table := range append(s.before, s.table) {
		due, _ := table.Borrowings(w.Now)
		for _, b := range due {
			w.borrow(s, table, &b)
		}
	}
	if w.Now%int64(helloEvery) != 0 {
		return
	}
	s.table.Sweep(w.Now, 1)
	s.table.TendHolds(w.Now, func(uint64) (int64, time.Duration) { return w.Now, time.Hour })
	s.table.Audit(w.Now)
	s.parts = &parts{history: s.parts.history.after(w.Now, s.heard, func(string) bool { return false })}
	for _, other := range w.regions {
		if heard := s.heard; other != s { // another list has other links
			w.send(s, other, func() {
				said := other.parts.history
				w.send(other, s, func() { heard[said.Region] = said })
			})
		}
	}
}

func (w *world) borrow(s *site, table *owner.Table, b *owner.Borrowing) {
	w.requests++
	lender := w.regions[b.From.Name[0]-'a']
	w.After(callTime, func() { table.Borrowed(w.Now, b, nil) })
	w.send(s, lender, func() {
		if b.Rule != lender.rule.ID() {
			return
		}
		request := b.Request
		if w.older {
			request.Owed, request.Held = 0, 0
		}
		reply, _ := lender.table.Lend(w.Now, w.call(lender, 0), &request)
		w.send(lender, s, func() { table.Borrowed(w.Now, b, &reply) })
	})
}

func (w *world) send(from, to *site, arrive func()) {
	if w.Now < w.cut[from.index][to.index] {
		return
	}
	link := reliable
	if w.network {
		link = lossy
	}
	link.Send(&w.Queue, w.Rand, arrive)
}

func (w *world) harm() {
	if w.network && w.IntN(1500) == 0 {
		w.cut[w.IntN(3)][w.IntN(3)] = w.Now + w.Int64N(int64(12*time.Second))
	}
	if s := w.regions[w.IntN(3)]; w.moves && w.IntN(1000) == 0 {
		w.move(s, nil)
	}
	if w.lists && w.IntN(3000) == 0 {
		weights := schema.Weights([]rules.Region{{Name: "a", Weight: 1 + w.Int64N(4)}, {Name: "b", Weight: w.Int64N(4)}, {Name: "c", Weight: w.Int64N(4)}})
		for _, s := range w.regions {
			w.After(time.Duration(w.Int64N(int64(6*time.Second))), func() { w.list(s, weights) })
		}
	}
}

// move gives a region's counters to another owner, which has an earlier replica of them.
func (w *world) move(s *site, replica []owner.Entry) {
	next := s.newTable()
	s.table.SetPhase(0, owner.Released)
	_ = next.Import(0, w.Now, append(replica, w.export(s)...))
	next.ImportHolds(0, w.Now, s.table.ExportHolds(0, w.Now))
	s.table.SetPhase(0, owner.None)
	s.table, s.before = next, append(s.before, s.table)
}

func (w *world) export(s *site) []owner.Entry {
	entries, _, _ := s.table.Export(0, w.Now, 0, 10)
	return entries
}

func (w *world) list(s *site, weights map[string]int64) {
	s.parts, s.heard = &parts{history: s.parts.history.with(w.Now, weights)}, map[string]*History{}
	s.table.AuditAgain()
	if w.hasty {
		s.parts.history.Eras = s.parts.history.Eras[len(s.parts.history.Eras)-1:]
		s.parts.history.New = false
	}
}

// excess is how many units a run has admitted that one counter would have refused, and how many in all.
func excess(rule *algorithm.Rule, seed int, f faults) (units, all int64) {
	w := newWorld(rule, seed, f)
	var loads [3]float64
	w.run(6*rule.Window, func(_ time.Duration, region int) float64 {
		if w.IntN(400) == 0 {
			loads[region] = simkit.Pick(w.Rand, 0, 0, 0, 0.1, 0.3, 0.9, 1.5, 8)
		}
		return loads[region]
	})
	admitted, all := simkit.Replay(rule, w.uses)
	return all - admitted, all
}

func TestLawOneCounterAdmitsAllUses(t *testing.T) {
	for name, f := range map[string]faults{
		"nothing": {}, "network": {network: true}, "moves and gateways": {network: true, moves: true, gateways: true},
		"lists": {lists: true}, "everything": {network: true, moves: true, gateways: true, lists: true},
		"holds": {holds: true}, "holds and older lenders": {holds: true, older: true},
		"holds and everything": {holds: true, network: true, moves: true, gateways: true, lists: true},
	} {
		for _, rule := range longtest.Sample(3, algorithms(10*time.Second)) {
			t.Run(fmt.Sprint(name, "/", rule.Algorithm), func(t *testing.T) {
				t.Parallel()
				for seed := range *seeds {
					if units, all := excess(rule, seed, f); units > 0 || all < whole {
						t.Errorf("seed %d: %d of %d units are too many", seed, units, all)
					}
				}
			})
		}
	}
}

// In this run a region has lent some of a window, and has no part of the next.
func TestWhatIsBorrowedEndsWithItsFixedWindow(t *testing.T) {
	if units, _ := excess(algorithms(10 * time.Second)[2], 15, faults{lists: true}); units > 0 {
		t.Errorf("%d units are too many", units)
	}
}

// The law can be broken: it is not enough that all parts of a list add up.
func TestARegionHasToWaitForALargerPart(t *testing.T) {
	longtest.Skip(t)
	for seed := range 20 {
		for _, rule := range algorithms(10 * time.Second) {
			if units, _ := excess(rule, seed, faults{lists: true, hasty: true}); units > 0 {
				return
			}
		}
	}
	t.Error("no run has admitted too much")
}

// The figures of docs/internals/regions.md.
func TestRegionsRefuseLittle(t *testing.T) {
	longtest.Skip(t)
	wandering := func(load float64) func(time.Duration, int) float64 {
		return func(passed time.Duration, region int) float64 {
			if int(passed/(40*time.Second))%3 == region {
				return load * 10 / 12
			}
			return load / 12
		}
	}
	bursts := func(in ...int) func(time.Duration, int) float64 { // the whole limit in two seconds
		return func(passed time.Duration, region int) float64 {
			if passed%(90*time.Second) < 2*time.Second && slices.Contains(in, region) {
				return 30
			}
			return 0
		}
	}
	for _, test := range []struct {
		name  string
		load  func(time.Duration, int) float64
		cut   bool
		least float64
	}{
		{"90 %", wandering(0.9), false, 0.99}, {"120 %", wandering(1.2), false, 0.96}, {"a burst in one", bursts(0), false, 0.9},
		{"bursts in all", bursts(0, 1, 2), false, 0.97}, {"90 %, cut", wandering(0.9), true, 0.5},
	} {
		var shares, requests []float64
		for _, rule := range algorithms(time.Minute) {
			w := newWorld(rule, 1, faults{})
			for i := 0; test.cut && i < 9; i++ {
				w.cut[i/3][i%3] = borrow.Never
			}
			w.run(4*time.Minute, test.load)
			perfect, _ := simkit.Replay(rule, w.asked)
			shares, requests = append(shares, float64(len(w.uses))/float64(perfect)), append(requests, float64(w.requests)/240)
		}
		t.Logf("%s: %.0f to %.0f %% of what one counter admits, with up to %.0f requests a second", test.name, 100*slices.Min(shares), 100*slices.Max(shares), slices.Max(requests))
		if slices.Min(shares) < test.least {
			t.Errorf("%s: %.3f, want %v", test.name, shares, test.least)
		}
	}
}

func TestWhatIsNotSpentComesBack(t *testing.T) {
	rule := algorithms(time.Hour)[3]
	w := newWorld(rule, 1, faults{})
	w.run(3*time.Second, func(_ time.Duration, region int) float64 { return []float64{600, 0, 0}[region] })
	w.run(3*time.Minute, func(time.Duration, int) float64 { return 0 })
	left, accounts := int64(0), 0
	for _, s := range w.regions {
		var v limit.Verdict
		look := w.call(s, 1)
		look.Mode = algorithm.Peek
		_ = s.table.Decide(w.Now, look, &v)
		left, accounts = left+v.Remaining, accounts+s.table.Accounts()
	}
	if used := int64(len(w.uses)); used < 2900 || left != whole-used || accounts > 0 {
		t.Errorf("%d used, %d left, %d accounts", used, left, accounts)
	}
}

func TestAQuietCounterCostsNoMessage(t *testing.T) {
	w := newWorld(algorithms(10 * time.Second)[3], 1, faults{})
	w.run(time.Minute, func(time.Duration, int) float64 { return 0.15 })
	if w.requests > 0 || len(w.uses) != len(w.asked) {
		t.Errorf("%d requests; %d of %d admitted", w.requests, len(w.uses), len(w.asked))
	}
}
