package owner

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func completeReplica() *Table {
	table := tableIn(Replica)
	table.MarkComplete(0)
	return table
}

// lookAt sends a look for the counter of c, and reports whether a complete copy has allowed it.
func lookAt(table *Table, now int64, c *Call, step TallyStep, cost int64) bool {
	look := *c
	look.Mode, look.Look, look.Step, look.Cost = algorithm.Peek, true, step, cost
	v, err := answer(table, now, &look)
	return err == nil && CutTallyFlag(&v) && v.Allowed
}

// An owner falls silent, its replica decides, and a node takes over while the reports arrive one by one. The client
// gets exactly its limit.
func TestLawAnOutageChangesNoDecision(t *testing.T) {
	const quota = 20
	rapid.Check(t, func(rt *rapid.T) {
		algorithm := limit.Algorithm(rapid.IntRange(int(limit.TokenBucket), int(limit.SlidingWindowCounter)).Draw(rt, "algorithm"))
		spec := per(quota, 1000*time.Hour, algorithm)
		if algorithm == limit.LeakyBucket {
			spec.Burst = quota - 1
		}
		holder, replica := tableIn(Holding), completeReplica()
		c := on(holder, "alice", mustRule(t, spec))
		used := rapid.Int64Range(0, quota).Draw(rt, "used")
		for range used {
			answer(holder, start, c)
		}
		copyAll(rt, start, holder, replica)
		costs := rapid.SliceOfN(rapid.Int64Range(1, 5), 0, 8)
		judge := func(allowed bool) {
			if allowed != (used+c.Cost <= quota) {
				rt.Fatalf("a cost of %d after %d: allowed is %t", c.Cost, used, allowed)
			}
			if allowed {
				used += c.Cost
			}
		}

		var unreported []int64
		for _, c.Cost = range costs.Draw(rt, "outage") {
			allowed := lookAt(replica, start, c, TallyTake, c.Cost)
			judge(allowed)
			switch fate := rapid.SampledFrom([]string{"reported", "refunded", "counted"}).Draw(rt, "fate"); {
			case !allowed:
			case fate == "reported":
				unreported = append(unreported, c.Cost)
			case fate == "refunded":
				lookAt(replica, start, c, TallyRefund, c.Cost)
				used -= c.Cost
			default: // by the slow owner, and nobody tells the tally
				answer(holder, start, c)
				copyAll(rt, start, holder, replica)
			}
		}

		next := replica
		if rapid.Bool().Draw(rt, "a third node takes over") {
			next = tableIn(Acquiring)
			copyAll(rt, start, replica, next)
		}
		check(rt, next)
		next.SetPhase(0, Holding)
		for serial, cost := range unreported {
			c.Cost = rapid.Int64Range(1, 5).Draw(rt, "cost")
			v, err := answer(next, start, c)
			judge(err == nil && v.Allowed)
			answer(next, start, reportOf(c, uint64(serial), cost))
		}
		if next.partitions[0].tallies != nil {
			rt.Fatalf("a tally outlives its reports: %+v", next.partitions[0].tallies)
		}
	})
}

func TestHowATallyEnds(t *testing.T) {
	c := on(tableIn(None), "alice", mustRule(t, per(10, 1000*time.Hour, limit.FixedWindow)))
	reset := *c
	reset.Mode, reset.Cost = algorithm.Refund, limit.MaxCost
	replicated := func(call *Call, at int64) func(*Table) {
		return func(replica *Table) {
			holder := tableIn(Holding)
			answer(holder, at, call)
			copyAll(t, at, holder, replica)
		}
	}
	const later = start + keepTallyFor
	for name, test := range map[string]struct {
		event func(*Table)
		stays bool
	}{
		"the outage goes on":       {event: func(*Table) {}, stays: true},
		"some of it is reported":   {event: replicated(reportOf(c, 1, 3), start), stays: true},
		"all of it is reported":    {event: replicated(reportOf(c, 1, 4), start)},
		"the owner has counted it": {event: func(r *Table) { lookAt(r, start, c, TallyConfirm, 4) }},
		"a reset is replicated":    {event: replicated(&reset, start+int64(time.Second))},
		"a reset is announced":     {event: func(r *Table) { r.ForgetTally(0, c.ID) }},
		"the report is lost":       {event: replicated(c, later)},
		"a holder waits in vain":   {event: func(r *Table) { r.SetPhase(0, Holding) }},
		"the replica is dropped":   {event: func(r *Table) { r.SetPhase(0, None) }},
	} {
		replica := completeReplica()
		lookAt(replica, start, c, TallyTake, 4)
		test.event(replica)
		replica.Sweep(later, 1)
		if stays := replica.memory.tallied.Load() > 0; stays != test.stays {
			t.Errorf("%s: the tally stays: %t", name, stays)
		}
		check(t, replica)
	}
}

// The correction for a tally is lost, so the next holder withholds the client's last units for a while.
func TestHowLongAHolderWaitsForAReport(t *testing.T) {
	rule := mustRule(t, per(10, 1000*time.Hour, limit.FixedWindow))
	alice, bob := on(tableIn(None), "alice", rule), on(tableIn(None), "bob", rule)
	silentMember := func(holder *Table, now int64) { holder.ExpectReports(now) }
	otherReport := func(holder *Table, now int64) { answer(holder, now, reportOf(bob, uint64(now), 1)) }
	for name, test := range map[string]struct {
		event       func(holder *Table, now int64)
		lasts, want int64 // seconds
	}{
		"all is quiet":             {want: 3},
		"a member pauses":          {silentMember, 4, 7},
		"a member stays silent":    {silentMember, 60, 10},
		"other reports come first": {otherReport, 2, 5},
	} {
		table := completeReplica()
		lookAt(table, start, alice, TallyTake, 10)
		table.SetPhase(0, Holding)
		for second := int64(1); second <= test.want; second++ {
			now := start + second*int64(time.Second)
			if second <= test.lasts {
				test.event(table, now)
			}
			_, err := answer(table, now, alice)
			if decides := err == nil; decides != (second == test.want) {
				t.Errorf("%s: after %d s, the holder decides: %t", name, second, decides)
			}
		}
	}
}

func TestAHolderThatStallsKeepsItsTallies(t *testing.T) {
	c := on(tableIn(None), "alice", mustRule(t, per(10, 1000*time.Hour, limit.FixedWindow)))
	table := tableIn(Holding)
	lookAt(table, start, c, TallyTake, 10)
	table.DecideUntil(start + int64(time.Second))
	if lookAt(table, start+int64(9*time.Second), c, TallyTake, 1) {
		t.Error("the same units were allowed again after the stall")
	}
}

func TestOnlyACompleteCopyAllows(t *testing.T) {
	c := on(tableIn(None), "alice", mustRule(t, per(10, time.Hour, limit.FixedWindow)))
	for _, phase := range []Phase{None, Replica, Acquiring} {
		table := completeReplica()
		table.SetPhase(0, None)
		table.SetPhase(0, phase)
		if lookAt(table, start, c, TallyTake, 1) {
			t.Errorf("an empty partition in the phase %v allows a request", phase)
		}
	}
}

func TestTalliesStayWithinTheirMemory(t *testing.T) {
	const memory = 1 << 20
	table := NewTable(Config{Partitions: 1, Memory: memory})
	table.SetPhase(0, Replica)
	table.MarkComplete(0)
	rule := mustRule(t, per(10, time.Hour, limit.FixedWindow))
	for i := range 1000 {
		lookAt(table, start, on(table, key(i), rule), TallyTake, 1)
	}
	if used := table.memory.tallied.Load(); used > memory/tallyDivisor+tallyBytes {
		t.Errorf("tallies take %d bytes", used)
	}
	if !lookAt(table, start, on(table, key(0), rule), TallyTake, 9) {
		t.Error("an existing tally has stopped working")
	}
}

func TestAGroupCannotTakeTalliedUnits(t *testing.T) {
	table := completeReplica()
	rule := mustRule(t, per(10, time.Hour, limit.FixedWindow))
	calls := []Call{*on(table, "bob", rule), *on(table, "alice", rule)}
	calls[1].Joined = true
	lookAt(table, start, &calls[1], TallyTake, 10)
	table.SetPhase(0, Holding)
	results := make([]Result, 2)
	table.DecideFrame(start, calls, results)
	for _, r := range results {
		if r.Taken || !errors.Is(r.Err, ErrNotHolder) {
			t.Errorf("%+v", r)
		}
	}
}

func TestATallySaysInUseOnlyWhileAHoldRuns(t *testing.T) {
	table := completeReplica()
	c := on(table, "alice", mustRule(t, per(10, time.Hour, limit.FixedWindow)))
	c.Mode, c.Look, c.Hold.Kind = algorithm.Peek, true, algorithm.Exact
	lookAt(table, start, c, TallyTake, 10)
	for _, want := range []limit.Reason{limit.InUse, limit.NoReason} {
		if v, _ := answer(table, start, c); v.Allowed || v.Reason != want {
			t.Errorf("%+v, want the reason %q", v, want)
		}
		lookAt(table, start, c, TallyConfirm, 10)
	}
}

func TestALookIsNotDeniedByItsOwnHold(t *testing.T) {
	table := tableIn(Holding)
	table.MarkComplete(0)
	c := on(table, "alice", mustRule(t, per(5, time.Hour, limit.SlidingWindowLog)))
	c.Cost = 5
	c.Hold = algorithm.HoldRef{Kind: algorithm.Guess, Requester: 1, Serial: 1}
	if v, err := answer(table, start, c); err != nil || !v.Allowed {
		t.Fatal(v, err)
	}
	if !lookAt(table, start, c, TallyPeek, 5) {
		t.Error("the request is denied by its own hold")
	}
	c.Hold.Serial++
	if lookAt(table, start, c, TallyPeek, 5) {
		t.Error("another request is allowed beside the hold")
	}
}
