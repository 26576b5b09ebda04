package borrow

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
	"github.com/ringlimit/ringlimit/limit"
)

var (
	// This region has 2,000 of 6,000 units an hour, so a tick is a second and the reserve is 60 units.
	bucket = partOf(limit.TokenBucket)
	fixed  = partOf(limit.FixedWindow)

	lenders = []Lender{{"eu", 160 * time.Millisecond}, {"us", 240 * time.Millisecond}}
	eu      = lenders[:1]
)

func partOf(alg limit.Algorithm) *algorithm.Rule {
	whole, err := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: 6000, Window: time.Hour, Scope: limit.ScopeGlobal})
	if err != nil {
		panic(err)
	}
	return whole.WithPart(limit.Part{Limit: 2000, Capacity: 2000})
}

func after(d time.Duration) int64 { return start + int64(d) }

func due(a *Account, now int64, from []Lender) (requests []Request) {
	a.Due(now, from, func(_ Lender, r Request) { requests = append(requests, r) })
	return requests
}

// exchange sends the requests that are due, grants all that they want, and returns them.
func exchange(a *Account, now int64, from []Lender) (requests []Request) {
	a.Due(now, from, func(to Lender, r Request) {
		requests = append(requests, r)
		a.Answer(now, to, &r, &Reply{Right: max(r.Right, r.Spent+r.Want), Free: 1000})
	})
	return requests
}

// shortAccount returns an account whose region ran short at that time, in a check of one unit.
func shortAccount(now int64, part *algorithm.Rule) *Account {
	a := NewAccount([]byte("counter"))
	a.Note(now, part, 1, true)
	return a
}

// runAccount has an account borrow under changing demand, and then waits until it has had time to give all back.
// It returns what was spent, and what the lenders have charged.
func runAccount(t *testing.T, n *network, part *algorithm.Rule) (spent, charged int64) {
	models := map[string]*modelLender{"eu": newModelLender(), "us": newModelLender()}
	n.Now -= int64(30 * time.Second) // a fixed window ends in the middle of the demand
	a := shortAccount(n.Now, part)
	var demand, next int64
	for passed := time.Duration(0); passed < 5*time.Minute; passed += step {
		n.Advance(step)
		if n.IntN(100) == 0 {
			demand = simkit.Pick[int64](n.Rand, 0, 1, 20)
		}
		if demand > 0 && passed < time.Minute {
			a.Note(n.Now, part, demand, true)
			units := min(demand, a.Left(n.Now))
			a.Spend(n.Now, units)
			spent += units
			if n.IntN(10) == 0 {
				spent -= a.Return(n.Now, units)
			}
			next = min(next, a.Next(n.Now, lenders))
		}
		if n.Now >= next {
			a.Due(n.Now, lenders, func(to Lender, r Request) {
				n.ask(models[to.Name], r, func(reply *Reply) {
					a.Answer(n.Now, to, &r, reply)
					next = min(next, a.Next(n.Now, lenders))
				})
			})
			next = a.Next(n.Now, lenders)
		}
		checkCovered(t, n.Now, spent, a.Left(n.Now), models["eu"], models["us"])
	}
	if !a.Over(n.Now) {
		t.Error("the account is still open")
	}
	for name, m := range models {
		if lent := m.lent(n.Now); lent > 0 {
			t.Errorf("%s still lends %d units", name, lent)
		}
		charged += m.charged
	}
	return spent, charged
}

func TestLawAnAccountIsCoveredByItsLenders(t *testing.T) {
	var total int64
	for seed := range uint64(10) {
		for _, part := range []*algorithm.Rule{bucket, fixed} {
			spent, _ := runAccount(t, newNetwork(seed, lossy), part)
			total += spent
		}
	}
	if total < 10_000 {
		t.Errorf("only %d units were spent", total)
	}
}

func TestLawWithoutFaultsLendersChargeExactlyWhatWasSpent(t *testing.T) {
	for seed := range uint64(10) {
		for _, part := range []*algorithm.Rule{bucket, fixed} {
			if spent, charged := runAccount(t, newNetwork(seed, reliable), part); spent == 0 || charged != spent {
				t.Errorf("seed %d, %v: %d units were spent and %d charged", seed, part.Algorithm, spent, charged)
			}
		}
	}
}

func TestARegionIsShortBelowHalfOfItsPart(t *testing.T) {
	nothing := bucket.Whole().WithPart(limit.Part{})
	if Short(bucket, 1000) || !Short(bucket, 999) || !Short(nothing, 0) {
		t.Error("want a part of 2000 to be short from 999 down, and an empty part always")
	}
}

func TestHowMuchAnAccountAsksFor(t *testing.T) {
	for _, c := range []struct {
		name    string
		checks  int
		refused bool
		want    int64
	}{
		{"the reserve", 1, false, 60},
		{"two ticks of demand", 100, false, 200},
		{"four times as much after a refusal", 100, true, 800},
		{"no more than the other regions have", 3000, false, 4000},
	} {
		a := NewAccount([]byte("counter"))
		for range c.checks {
			a.Note(start, bucket, 1, true)
		}
		if c.refused {
			a.Refuse(start, 1, lenders)
		}
		requests := due(a, start, lenders)
		if len(requests) != len(lenders) {
			t.Fatalf("%s: %d requests", c.name, len(requests))
		}
		for _, r := range requests {
			if r.Want != c.want || !r.Region || r.Rule != bucket.Whole().ID() || string(r.Counter) != "counter" {
				t.Errorf("%s: got %+v, want %d units", c.name, r, c.want)
			}
		}
		if more := due(a, after(tick), lenders); len(more) > 0 {
			t.Errorf("%s: asks again without an answer", c.name)
		}
	}
}

func TestARegionThatIsNotShortAsksForNothing(t *testing.T) {
	a := NewAccount([]byte("counter"))
	a.Note(start, bucket, 100, false)
	if requests := due(a, start, lenders); len(requests) > 0 || !a.Over(start) {
		t.Errorf("got %+v", requests)
	}
}

func TestAnEmptyLenderIsAskedLessAndLessOften(t *testing.T) {
	for retryAfter, want := range map[time.Duration][]int64{
		0:                      {0, 160, 480, 1120, 2400, 4400}, // after 1, 2, 4 and 8 round trips, then two ticks
		900 * time.Millisecond: {0, 900, 1800, 2700, 3980},
		time.Hour:              {0, 2000, 4000},
	} {
		a := shortAccount(start, bucket)
		var got []int64
		for passed := time.Duration(0); passed < 5*tick; passed += Gathering {
			a.Note(after(passed), bucket, 1, true)
			for _, r := range due(a, after(passed), eu) {
				got = append(got, passed.Milliseconds())
				a.Answer(after(passed), eu[0], &r, &Reply{RetryAfter: retryAfter})
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with RetryAfter %v it is asked after %v ms, want %v", retryAfter, got, want)
		}
	}
}

func TestARefusalSaysWhenUnitsCanArrive(t *testing.T) {
	const trip = 160*time.Millisecond*9/8 + Gathering // to the nearer lender
	a := shortAccount(start, bucket)
	if got := a.Refuse(start, 1, lenders); got != trip {
		t.Errorf("before a request: %v, want %v", got, trip)
	}
	r := due(a, start, eu)[0]
	if got := a.Refuse(after(step), 1, eu); got != trip-step {
		t.Errorf("during a request: %v, want %v", got, trip-step)
	}
	a.Answer(after(2*step), eu[0], &r, &Reply{Right: 2, Free: 10})
	if got := a.Refuse(after(2*step), 100, eu); got != horizonTicks*tick {
		t.Errorf("if the lender has too little: %v, want two ticks", got)
	}
	if got := a.Refuse(start, 1, nil); got != Never {
		t.Errorf("without a lender: %v", got)
	}
}

func TestUnitsOfTheFullestLenderAreSpentFirst(t *testing.T) {
	a := shortAccount(start, bucket)
	for i, r := range due(a, start, lenders) {
		a.Answer(start, lenders[i], &r, &Reply{Right: 60, Free: 100 + int64(i)})
	}
	a.Spend(start, 70)
	if got := exchange(a, after(tick), lenders); len(got) != 2 || got[0].Spent != 10 || got[1].Spent != 60 {
		t.Errorf("got %+v; want 10 units of eu and 60 of us", got)
	}
}

func TestTheReserveIsKeptForAThirtiethOfTheWindow(t *testing.T) {
	for _, c := range []struct {
		giveUp bool
		want   time.Duration
	}{{false, 2 * time.Minute}, {true, horizonTicks * tick}} {
		a := shortAccount(start, bucket)
		var passed time.Duration
		for exchange(a, start, eu); a.Left(after(passed)) == 60 && passed < time.Hour; {
			passed += tick
			if c.giveUp {
				a.GiveUpReserve(after(passed))
			}
			exchange(a, after(passed), eu)
		}
		if passed != c.want || !a.Over(after(passed)) {
			t.Errorf("%+v: the reserve is given back after %v", c, passed)
		}
	}
}

// The lender may have lent units in the lost reply, and would charge them if it heard nothing more.
func TestALenderIsAskedAgainAfterALostReply(t *testing.T) {
	a := shortAccount(start, bucket)
	lost := due(a, start, eu)[0]
	a.Answer(start, eu[0], &lost, nil)
	now := after(3 * tick)
	a.GiveUpReserve(now)
	if a.Over(now) {
		t.Error("the account is closed")
	}
	if got := exchange(a, now, eu); len(got) != 1 || got[0].Lease != lost.Lease || got[0].Want != 0 || !a.Over(now) {
		t.Errorf("got %+v; want a request that ends the lease", got)
	}
}

func TestBorrowedUnitsEndWithTheirFixedWindow(t *testing.T) {
	for part, want := range map[*algorithm.Rule]int64{bucket: 60, fixed: 0} {
		a := shortAccount(after(-tick), part)
		exchange(a, after(-tick), eu)
		if before, got := a.Left(start-1), a.Left(start); before != 60 || got != want {
			t.Errorf("%v: %d units before the hour and %d after it, want 60 and %d", part.Algorithm, before, got, want)
		}
	}
}

// Otherwise the lender would charge the units when the lease runs out.
func TestALenderIsToldOfUnitsThatEndedWithTheWindow(t *testing.T) {
	a := shortAccount(after(-3*tick), fixed)
	exchange(a, after(-3*tick), eu)
	if got := due(a, start, eu); len(got) != 1 || got[0].Right != 0 {
		t.Errorf("got %+v; want a request that gives all units back", got)
	}
}

func TestAnAccountSpendsNothingAfterASleep(t *testing.T) {
	a := shortAccount(start, bucket)
	exchange(a, start, lenders)
	before := a.Left(start)
	a.Expire()
	if before != 120 || a.Left(start) != 0 {
		t.Errorf("%d units before and %d after, want 120 and 0", before, a.Left(start))
	}
}

// The lenders would otherwise miss the units of the old window for up to half a lease.
func TestAnIdleAccountIsLookedAtWhenItsFixedWindowEnds(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	end := int64(100 * time.Hour)
	a := NewAccount([]byte("counter"))
	a.Note(end-int64(time.Minute), rule, 1, true)
	if next := a.Next(end-int64(time.Second), nil); next != end {
		t.Errorf("the account is due %v after the end of its window", time.Duration(next-end))
	}
}
