package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

var (
	seeds  = flag.Int("sim.seeds", 4, "how many seeds to run; the long step of .ci/run runs more")
	update = flag.Bool("update", false, "write the transcripts in testdata anew")
	seed   = flag.Uint64("sim.seed", 0, "run this seed alone and print its events")
)

// TestMain has less garbage collected: a run makes much of it and keeps little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	m.Run()
}

// mixed is a run of six faults that the seed chooses.
func mixed(seed uint64) Config {
	all := [...]Fault{Join, Join, Leave, Restart, Crash, Pause, Flap, Partition, Partial, OneWay, Rules, Namesake}
	r := rand.New(rand.NewPCG(seed, 6))
	cfg := Config{Seed: seed, Nodes: 5 + int(seed%2), Forwarders: int(seed % 2), Partitions: 16, Keys: 30, Rate: 400, Refunds: true}
	cfg.NoSplitWait = seed%5 == 0
	if seed%4 > 1 {
		cfg.Disk = 300 * ms
	}
	for range 6 {
		cfg.Faults = append(cfg.Faults, all[r.IntN(len(all))])
	}
	return cfg
}

// mixedWithStalls adds two stalls. A third of the seeds also get three zones, one of which crashes.
func mixedWithStalls(seed uint64) Config {
	cfg := mixed(seed)
	cfg.Faults = append(cfg.Faults, Stall, Stall)
	if seed%3 == 0 {
		cfg.Zones = 3
		cfg.Faults = append(cfg.Faults, CrashZone)
	}
	return cfg
}

// run runs a seed, and some seeds twice: it must come out the same.
func run(t *testing.T, name string, cfg Config) Result {
	t.Helper()
	first := Run(cfg)
	if cfg.Seed%8 == 1 && Run(cfg).Hash != first.Hash {
		t.Errorf("%s, seed %d: two runs differ", name, cfg.Seed)
	}
	if len(first.Broken) > 0 {
		t.Errorf("%s: seed %d fails; replay it with -long -run '^%s$' -sim.seed=%d\n%v", name, cfg.Seed, t.Name(), cfg.Seed, report(first))
	}
	return first
}

func report(r Result) (text string) {
	for _, f := range r.Faults {
		text += "  " + f + "\n"
	}
	for _, b := range r.Broken {
		text += "  - " + b + "\n"
	}
	return text
}

// Six random faults, some at once: what comes of them stays within what they
// excuse.
func TestMixedFaults(t *testing.T) {
	r := each(t, *seeds, mixedWithStalls).Refunds
	t.Logf("%d refunds, %d resets, %d blocks started and %d lifted", r.Refunds, r.Resets, r.Blocks, r.Lifts)
	if *seed == 0 && min(r.Refunds, r.Resets, r.Blocks, r.Lifts) == 0 {
		t.Error("the callers did not refund, reset, start blocks and lift blocks")
	}
}

// With this seed a node that only forwards restarts, and hears from the others before its gossip shows them.
func TestForwarderIsFoundBeforeItSees(t *testing.T) {
	each(t, 1, func(uint64) Config {
		cfg := mixed(535)
		cfg.Refunds = false // they would change what the seed draws
		return cfg
	})
}

// With this seed, a used-up counter moves just after the end of its window, to a node whose clock is behind.
func TestMoveAtTheEndOfAWindow(t *testing.T) {
	each(t, 1, func(uint64) Config { return having(Pause)(491) })
}

// With this seed, two nodes leave during a network partition. The other side learns that only by dialing them.
func TestTwoLeavesDuringAPartition(t *testing.T) {
	each(t, 1, func(uint64) Config { return mixed(1894) })
}

// each runs a test's seeds, or with -sim.seed the one, and shows that.
func each(t *testing.T, seeds int, config func(seed uint64) Config) (worst Result) {
	t.Parallel()
	if *seed != 0 {
		cfg := config(*seed)
		cfg.Trace = func(format string, args ...any) { fmt.Printf(format, args...) }
		r := Run(cfg)
		t.Logf("%+v\n%s", r, report(r))
		return r
	}
	for i := range seeds {
		r := run(t, t.Name(), config(uint64(i+1)))
		worst.Excess = max(worst.Excess, r.Excess)
		worst.Bare = max(worst.Bare, r.Bare)
		worst.Total = max(worst.Total, r.Total)
		worst.BareTotal = max(worst.BareTotal, r.BareTotal)
		worst.Holders = max(worst.Holders, r.Holders)
		worst.Ownerless = max(worst.Ownerless, r.Ownerless)
		worst.Unanswered += r.Unanswered
		worst.Lost += r.Lost
		worst.Checks += r.Checks
		worst.Refusals += r.Refusals
		worst.Refunds.Refunds += r.Refunds.Refunds
		worst.Refunds.Resets += r.Refunds.Resets
		worst.Refunds.Blocks += r.Refunds.Blocks
		worst.Refunds.Lifts += r.Refunds.Lifts
		for _, k := range r.Refunds.Undone {
			worst.Refunds.Undone = append(worst.Refunds.Undone, fmt.Sprintf("%s of seed %d", k, i+1))
		}
	}
	t.Logf("%d seeds: excess by owners %.1f %%, from all sources %.1f %%; without replicas %.1f %% and %.1f %%", seeds, worst.Excess, worst.Total, worst.Bare, worst.BareTotal)
	t.Logf("holders at most %d, lost %d, unanswered %.3f %% of %d checks, refused %d",
		worst.Holders, worst.Lost, 100*float64(worst.Unanswered)/float64(worst.Checks), worst.Checks, worst.Refusals)
	t.Logf("no owner for at most %v", worst.Ownerless)
	if worst.Refusals == 0 {
		t.Error("nobody was refused: the limits were not used up")
	}
	return worst
}

// faults runs a tenth of the seeds with the same faults at different times.
func faults(t *testing.T, faults ...Fault) Result {
	return each(t, max(1, *seeds/10), having(faults...))
}

func having(faults ...Fault) func(seed uint64) Config {
	return func(seed uint64) Config {
		return Config{Seed: seed, Nodes: 5, Partitions: 16, Keys: 30, Rate: 400, Faults: faults}
	}
}

// answered fails the test when more checks stayed without an owner's verdict than
// so many in a million. The network alone loses about 450 of them.
func answered(t *testing.T, r Result, perMillion int) {
	t.Helper()
	if r.Checks < 50_000 {
		return // too few seeds to judge
	}
	if n := int(1e6 * float64(r.Unanswered) / float64(r.Checks)); n > perMillion {
		t.Errorf("%d checks in a million had no answer, more than %d", n, perMillion)
	}
}

// The longest time without an owner after a node has crashed, and after it has gone silent.
const (
	afterCrash = 200 * ms
	failover   = longest + 500*ms
)

// owned fails the test if a partition had no owner for longer than the bound.
func owned(t *testing.T, r Result, bound int64) Result {
	t.Helper()
	if int64(r.Ownerless) > bound {
		t.Errorf("a partition had no owner for %v; the bound is %d ms", r.Ownerless, bound/ms)
	}
	return r
}

// guarded fails the test when a fault hit the only node that had some counters.
func guarded(t *testing.T, r Result) Result {
	t.Helper()
	if r.Lost > 0 {
		t.Errorf("%d partitions had no copy when it happened", r.Lost)
	}
	return r
}

func TestNothing(t *testing.T) { answered(t, faults(t), 800) }
func TestJoin(t *testing.T)    { answered(t, faults(t, Join), 800) }
func TestJoins(t *testing.T) {
	longtest.Skip(t)
	answered(t, faults(t, Join, Join, Join), 800)
}

func TestLeave(t *testing.T)    { answered(t, faults(t, Leave), 800) }
func TestMoves(t *testing.T)    { answered(t, faults(t, Join, Leave, Leave), 800) }
func TestRestarts(t *testing.T) { answered(t, faults(t, Restart, Restart, Restart), 800) }
func TestFlap(t *testing.T)     { answered(t, faults(t, Flap, Flap, Flap), 800) }
func TestRules(t *testing.T)    { answered(t, faults(t, Rules, Leave, Restart, Join), 800) }
func TestNamesake(t *testing.T) { answered(t, faults(t, Namesake, Leave, Namesake), 1500) }
func TestCrash(t *testing.T)    { answered(t, guarded(t, owned(t, faults(t, Crash), afterCrash)), 800) }

// underLoad has a fault hit the holder of a counter that is being used up, on a
// slow network, so that it finds admissions on their way to the standby.
func underLoad(t *testing.T, hit func(*world, *node)) Result {
	r := each(t, max(1, *seeds/5), func(seed uint64) Config {
		return Config{
			Seed: seed, Nodes: 4, Partitions: 4, Keys: 6, Rate: 1000, Limits: []int64{1000}, Sync: true, Delay: 12 * ms,
			Faults: []Fault{func(w *world) { hit(w, w.holder(w.keys[1].partition)) }},
			flaw:   forgottenTallies, // reserved units would hide what the replica lacks
		}
	})
	if r.Excess > 1 || r.Excess == 0 && *seeds >= 100 {
		t.Errorf("an excess of %v %%: the fault is to find admissions on their way, but no more than 1 %%", r.Excess)
	}
	return guarded(t, r)
}

func TestCrashUnderLoad(t *testing.T) { answered(t, underLoad(t, (*world).crash), 5000) }
func TestPauseUnderLoad(t *testing.T) {
	longtest.Skip(t)
	answered(t, underLoad(t, (*world).pause), 150_000)
}

func TestPartition(t *testing.T) { answered(t, faults(t, Partition), 100_000) }
func TestPartial(t *testing.T)   { answered(t, faults(t, Partial), 30_000) }
func TestOneWay(t *testing.T)    { answered(t, faults(t, OneWay), 30_000) }

// How many checks a pause leaves without an answer depends on how many counters the node
// has that it hits, so it takes more seeds to see the average.
func TestPause(t *testing.T) {
	answered(t, guarded(t, owned(t, each(t, max(1, *seeds/4), having(Pause)), failover)), 40_000)
}
