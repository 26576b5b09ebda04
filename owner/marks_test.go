package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// minuteStart is a second after the start of a minute.
const minuteStart = int64(1_700_000_041 * time.Second)

// single is a table with one counter.
type single struct {
	*Table
	t    *testing.T
	rule *algorithm.Rule
}

func newSingle(t *testing.T, rule *algorithm.Rule, ph Phase) single {
	tab := NewTable(Config{Partitions: 1})
	tab.SetPhase(0, ph)
	return single{tab, t, rule}
}

func perMinute(t *testing.T, a limit.Algorithm, n int64) *algorithm.Rule {
	spec := per(n, time.Minute, a)
	if a == limit.LeakyBucket {
		spec.Burst, spec.Police = n-1, true
	}
	return mustRule(t, spec)
}

func eachAlgorithm(t *testing.T, test func(*testing.T, limit.Algorithm)) {
	for a := limit.TokenBucket; a <= limit.SlidingWindowCounter; a++ {
		t.Run(a.String(), func(t *testing.T) { test(t, a) })
	}
}

func (s single) call(mode algorithm.Mode, cost int64) *Call {
	return with(on(s.Table, "k", s.rule), mode, cost)
}

const reset = -limit.MaxCost

// do takes the positive costs and refunds the negative ones.
func (s single) do(now int64, costs ...int64) single {
	for _, cost := range costs {
		if cost > 0 {
			decide(s.t, s.Table, now, s.call(algorithm.Take, cost))
		} else {
			decide(s.t, s.Table, now, s.call(algorithm.Refund, -cost))
		}
	}
	return s
}

// dated is a copy as a disk has it.
type dated struct {
	at      int64
	entries []Entry
}

func (s single) copy(now int64) dated {
	entries, _, _ := s.Export(0, now, 0, 10)
	return dated{now, entries}
}

func (s single) merge(now int64, from Origin, copies ...dated) single {
	for _, d := range copies {
		for _, e := range d.entries {
			e.Origin = from
			if e.Age(d.at, now) {
				imported(s.t, s.Table, 0, now, []Entry{e})
			}
		}
	}
	return s
}

// left returns what remains now, and at three later times.
func (s single) left(now int64) (left [4]int64) {
	for i := range left {
		v := limit.Verdict{Remaining: s.rule.Capacity()}
		s.Refuses(now+int64(i)*int64(17*time.Second), s.call(algorithm.Peek, 1), &v)
		left[i] = v.Remaining
	}
	return left
}

func (s single) wantLeft(now, want int64, what string) {
	s.t.Helper()
	if got := s.left(now)[0]; got != want {
		s.t.Errorf("%s: %d are left, want %d", what, got, want)
	}
	check(s.t, s.Table)
}

// live charges, refunds with and without an age, resets and sweeps. It makes a copy after each step.
func (s single) live(r *rand.Rand, now int64, steps int) (copies []dated, end int64) {
	pauses := []time.Duration{time.Millisecond, time.Second, 10 * time.Second, 70 * time.Second}
	for range steps {
		now += r.Int64N(int64(pauses[min(r.IntN(4), r.IntN(5))]))
		switch k := r.IntN(20); {
		case k < 12:
			s.do(now, 1+r.Int64N(400))
		case k < 19:
			c := s.call(algorithm.Refund, 1+r.Int64N(400))
			c.Age = time.Duration(r.Int64N(2) * r.Int64N(int64(time.Minute)))
			decide(s.t, s.Table, now, c)
		default:
			s.do(now, reset)
		}
		s.Sweep(now, 1)
		copies = append(copies, s.copy(now))
	}
	return copies, now
}

// pick returns the last copy and so many others, in any order.
func pick(r *rand.Rand, copies []dated, others int) []dated {
	some := []dated{copies[len(copies)-1]}
	for range others {
		some = append(some, copies[r.IntN(len(copies))])
	}
	r.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	return some
}

const histories = 1000

// Law: copies of one history, in any order and some twice, merge to the latest of them.
func TestLawCopiesMergeToTheLatest(t *testing.T) {
	law := func(t *testing.T, rule *algorithm.Rule) {
		for seed := range uint64(longtest.Size(histories/10, histories)) {
			r := rand.New(rand.NewPCG(seed, 1))
			holder := newSingle(t, rule, Holding)
			copies, now := holder.live(r, minuteStart, 1+r.IntN(30))
			merged := newSingle(t, rule, Acquiring).merge(now, Copied, pick(r, copies, r.IntN(8))...)
			if got, want := merged.left(now), holder.left(now); got != want {
				t.Fatalf("seed %d: %v are left, want %v", seed, got, want)
			}
		}
	}
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) { law(t, perMinute(t, a, 1000)) })
	t.Run("first_request", func(t *testing.T) { law(t, fromFirstRequest(t)) })
}

// Law: a copy has the units of a lease as charged. If the lease was returned, merging that copy wastes those units
// at most, and undoes no later refund.
func TestLawReturnedLeasesUndoNoRefund(t *testing.T) {
	const capacity, mostLent = 10_000, 200
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule := perMinute(t, a, capacity)
		mayWaste := int64(mostLent + 1) // a bucket rounds its refill
		if a == limit.SlidingWindowCounter {
			mayWaste = 2 * mostLent // one lease in each window
		}
		for seed := range uint64(longtest.Size(histories/10, histories)) {
			r, now := rand.New(rand.NewPCG(seed, 4)), minuteStart
			holder := newSingle(t, rule, Holding)
			var copies, more []dated
			for range 1 + r.IntN(4) {
				holder.do(now, 1+r.Int64N(3000))
				copies = append(copies, holder.copyDuringLease(now, mostLent))
				more, now = holder.live(r, now, 1+r.IntN(3))
				copies = append(copies, more...)
			}
			merged := newSingle(t, rule, Acquiring).merge(now, Copied, pick(r, copies, r.IntN(12))...)
			for i, got := range merged.left(now) {
				if want := holder.left(now)[i]; got > want || got < want-mayWaste {
					t.Fatalf("seed %d: %d are left, want %d to %d", seed, got, want-mayWaste, want)
				}
			}
		}
	})
}

// regionShare returns one region's half of a global limit of 20,000 per minute.
func regionShare(t *testing.T, a limit.Algorithm) *algorithm.Rule {
	spec := perMinute(t, a, 20_000).Spec
	spec.Scope = limit.ScopeGlobal
	whole := mustRule(t, spec)
	return whole.WithPart(whole.PartOf(0, 1, 2))
}

func TestReturnedRegionLoanUndoesNoReset(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		share, now := regionShare(t, a), minuteStart
		lender := newSingle(t, share, Holding).do(now, 4000)
		saved := lender.copyDuringLease(now, 3000)
		lender.do(now, -4000)
		next := newSingle(t, share, Acquiring).merge(now, Copied, saved, lender.copy(now))
		next.wantLeft(now, 10_000-3000, "only the loan counts as used")
		next.merge(now, Copied, lender.do(now, reset).copy(now), saved).wantLeft(now, 10_000, "after a reset")

		lender.Sweep(now+int64(4*time.Minute), 1)
		if s := lender.Stats(); s.Counters != 0 || s.Bytes != 0 {
			t.Errorf("after everything has expired: %+v", s)
		}
	})
}

// A large loan long ago must not let a mark lower a copy that was counted elsewhere.
func TestPastLoansExpire(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		share, now := regionShare(t, a), minuteStart
		lender := newSingle(t, share, Holding).do(now, 1)
		lender.copyDuringLease(now, 4500)
		for range 20 {
			now += int64(20 * time.Second)
			lender.do(now, 1).copyDuringLease(now, 10)
		}
		for range 100 {
			lender.do(now, 90, -90)
		}
		elsewhere := newSingle(t, share, Holding).do(now, 4400).copy(now)
		next := newSingle(t, share, Acquiring).merge(now, Copied, elsewhere, lender.copy(now))
		if left := next.left(now)[0]; left > 10_000-4400 {
			t.Errorf("%d are left, although 4,400 were used elsewhere", left)
		}
	})
}

func TestPastLoansStayWithinTheMemory(t *testing.T) {
	lender := newSingle(t, perMinute(t, limit.FixedWindow, 10_000), Holding).do(minuteStart, 1)
	lender.memory.max = lender.Stats().Bytes
	lender.copyDuringLease(minuteStart, 100)
	if used := lender.Stats().Bytes; used > lender.memory.max {
		t.Errorf("%d bytes are used, want at most %d", used, lender.memory.max)
	}
}

// copyDuringLease lends units, makes a copy as a disk has it, and takes the units back unspent. The borrower of a
// global rule is another region.
func (s single) copyDuringLease(now, units int64) dated {
	s.t.Helper()
	region := s.rule.IsPart()
	_, err := s.Lend(now, s.call(algorithm.Take, 1), &borrow.Request{Lease: 7, Number: 1, Want: units, Region: region})
	if err != nil {
		s.t.Fatal(err)
	}
	saved := s.copy(now)
	for i := range saved.entries {
		saved.entries[i].Held = 0
	}
	_, err = s.Lend(now, s.call(algorithm.Take, 1), &borrow.Request{Lease: 7, Number: 2, Region: region})
	if err != nil {
		s.t.Fatal(err)
	}
	return saved
}

func fromFirstRequest(t *testing.T) *algorithm.Rule {
	spec := per(1000, time.Minute, limit.FixedWindow)
	spec.Starts = limit.StartsFirstRequest
	return mustRule(t, spec)
}

// Law: while the limit changes, copies of one history merge to nothing laxer than the latest.
func TestLawCopiesUnderChangingLimits(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		for seed := range uint64(longtest.Size(histories/10, histories)) {
			r, now := rand.New(rand.NewPCG(seed, 3)), minuteStart
			holder := newSingle(t, nil, Holding)
			var copies, more []dated
			for range 3 {
				holder.rule = perMinute(t, a, 500*(1+r.Int64N(3)))
				more, now = holder.live(r, now, 1+r.IntN(6))
				copies = append(copies, more...)
			}
			merged := newSingle(t, holder.rule, Acquiring).merge(now, Copied, pick(r, copies, 2)...)
			if got, most := merged.left(now)[0], holder.left(now)[0]; got > most {
				t.Fatalf("seed %d: %d are left, want %d at most", seed, got, most)
			}
		}
	})
}

// Law: two histories that have parted merge alike in either order and twice, and firsthand ones lose nothing.
func TestLawPartedHistories(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule := perMinute(t, a, 1000)
		for seed := range uint64(longtest.Size(histories/10, histories)) {
			r := rand.New(rand.NewPCG(seed, 2))
			before, parted := newSingle(t, rule, Holding).live(r, minuteStart, 1+r.IntN(8))
			now := parted
			side := func() dated {
				copies, end := newSingle(t, rule, Holding).merge(parted, Copied, before[len(before)-1]).live(r, parted, 1+r.IntN(5))
				now = max(now, end)
				return copies[len(copies)-1]
			}
			x, y, z := side(), side(), side()
			of := func(copies ...dated) [4]int64 {
				return newSingle(t, rule, Acquiring).merge(now, Copied, copies...).left(now)
			}
			if xy, yx, twice := of(x, y), of(y, x), of(x, y, x, y); xy != yx || xy != twice {
				t.Fatalf("seed %d: %v are left, in the other order %v, and merged twice %v", seed, xy, yx, twice)
			}
			all := newSingle(t, rule, Acquiring).merge(now, Copied, z).merge(now, Firsthand, x).merge(now, Copied, z).merge(now, Firsthand, y)
			for i, left := range all.left(now) {
				if most := min(of(x)[i], of(y)[i]); left > most {
					t.Fatalf("seed %d: %d are left, but only %d by a firsthand copy", seed, left, most)
				}
			}
		}
	})
}

func TestCopiesThatWereCountedApart(t *testing.T) {
	rule, now := perMinute(t, limit.FixedWindow, 1000), minuteStart
	holder := func(costs ...int64) single { return newSingle(t, rule, Holding).do(now, costs...) }
	used, refunded := holder(900).copy(now), holder(1000, -1000).copy(now)

	holder(900).merge(now, Copied, refunded).wantLeft(now, 100, "a holder meets a stale mark")
	holder(1000, -1000).merge(now, Firsthand, used).wantLeft(now, 100, "a mark meets what another holder has released")
	churned := holder()
	for range 1000 {
		churned.do(now, 1, -1)
	}
	churned.merge(now, Copied, used).wantLeft(now, 100, "many small refunds meet a copy above their peak")

	// docs/reference/failures.md#refunds-that-erase-other-usage names these two exceptions.
	holder(1000, -1000).merge(now, Copied, used).wantLeft(now, 1000, "a holder that began with nothing meets a late disk")
	newSingle(t, rule, Acquiring).merge(now, Copied, used, refunded).wantLeft(now, 1000, "neither copy is firsthand")
}

// Each version of a mark may lower a copy again, but a copy above the peak is never lowered.
func TestRepeatedRefundsDoNotEraseACopy(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := regionShare(t, a), minuteStart
		elsewhere := newSingle(t, rule, Holding).do(now, 390).copy(now)
		next := newSingle(t, rule, Replica).merge(now, Copied, elsewhere)
		churned := newSingle(t, rule, Holding)
		for range 100 {
			next.merge(now, Copied, churned.do(now, 90, -90).copy(now))
		}
		next.wantLeft(now, 10_000-390, "after the merges")
	})
}

// A copy that was delayed still counts units that expired at the holder just before the reset.
func TestResetReachesACopyAsUnitsExpire(t *testing.T) {
	const second = int64(time.Second)
	for a, expiry := range map[limit.Algorithm]int64{limit.SlidingWindowLog: 60 * second, limit.SlidingWindowCounter: 119 * second} {
		rule := perMinute(t, a, 1000)
		sent := minuteStart + expiry - 30*second
		holder := newSingle(t, rule, Holding).do(minuteStart, 500).do(sent, 400)
		arrived := sent + second/5
		standby := newSingle(t, rule, Replica).merge(arrived, Streamed, dated{arrived, holder.copy(sent).entries})
		now := minuteStart + expiry + second/10
		standby.merge(now, Streamed, holder.do(now, reset).copy(now)).wantLeft(now+second, 1000, a.String())
	}
}

// The standby drops its mark a little later than the holder, and must not take new charges for refunded.
func TestMarksEndAtDifferentTimes(t *testing.T) {
	for _, rule := range []*algorithm.Rule{perMinute(t, limit.FixedWindow, 1000), fromFirstRequest(t)} {
		now := minuteStart
		holder := newSingle(t, rule, Holding).do(now, 1000, -1000)
		marked := holder.copy(now).entries
		late := now + int64(5*time.Millisecond)
		standby := newSingle(t, rule, Replica).merge(late, Streamed, dated{late, marked})
		holder.do(now+int64(10*time.Second), 1)
		now += marked[0].Mark.Until + int64(2*time.Second+time.Millisecond)
		holder.do(now, 900)
		standby.merge(now, Streamed, holder.copy(now)).wantLeft(now, holder.left(now)[0], "the standby")
	}
}

// A copy does not refill on its way, so a busy standby has a bucket that ends later than the holder's.
func TestResetReachesADelayedCopy(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		spec := per(100, 24*time.Hour, a)
		if a == limit.LeakyBucket {
			spec.Burst = 99
			spec.Police = true
		}
		rule, now := mustRule(t, spec), minuteStart
		holder := newSingle(t, rule, Holding).do(now, 100)
		used := holder.copy(now).entries
		now += int64(5 * time.Second)
		standby := newSingle(t, rule, Replica).merge(now, Streamed, dated{now, used})
		standby.merge(now, Streamed, holder.do(now, reset).copy(now)).wantLeft(now, 100, "the standby")
	})
}

// A delayed mark outlives the holder's mark, and must not take the holder's new charges for refunded.
func TestDelayedMarkKeepsNewCharges(t *testing.T) {
	rule, now := mustRule(t, per(10_000, 24*time.Hour, limit.TokenBucket)), minuteStart
	holder := newSingle(t, rule, Holding).do(now, 10_000, reset)
	late := now + int64(5*time.Second)
	standby := newSingle(t, rule, Replica).merge(late, Streamed, dated{late, holder.copy(now).entries})
	now += int64(24*time.Hour + 3*time.Second)
	standby.merge(now, Streamed, holder.do(now, 50).copy(now)).wantLeft(now, 9950, "the standby")
}

func TestStandbyAllowsAfterARefund(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := perMinute(t, a, 10), minuteStart
		holder := newSingle(t, rule, Holding).do(now, 10)
		standby := newSingle(t, rule, Replica).merge(now, Firsthand, holder.copy(now))
		if !standby.Refuses(now, standby.call(algorithm.Take, 1), new(limit.Verdict)) {
			t.Error("the standby allows a counter that is used up")
		}
		standby.merge(now, Streamed, holder.do(now, -4).copy(now)).wantLeft(now, 4, "after a refund")
		standby.merge(now, Streamed, holder.do(now, reset).copy(now)).wantLeft(now, 10, "after a reset")
	})
}

// A reset also clears the previous window of a sliding counter, and the debt of a bucket.
func TestResetEmptiesTheCounter(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := perMinute(t, a, 100), minuteStart
		holder := newSingle(t, rule, Holding).do(now, 100)
		now += int64(59*time.Second + 500*time.Millisecond)
		overdraft := holder.call(algorithm.Settle, 190)
		overdraft.Hold = algorithm.HoldRef{Kind: algorithm.Guess, Requester: 1, Serial: 1}
		decide(t, holder.Table, now, overdraft)
		holder.wantLeft(now, 0, "before")
		before := holder.copy(now)
		holder.do(now, reset).wantLeft(now, 100, "the holder")
		newSingle(t, rule, Acquiring).merge(now, Copied, before, holder.copy(now), before).wantLeft(now, 100, "the next owner")

		holder.Sweep(now+int64(4*time.Minute), 1)
		if s := holder.Stats(); s.Counters != 0 || s.Marks != 0 {
			t.Errorf("after everything has expired: %+v", s)
		}
	})
}

func TestResetKeepsWhatIsLentOrHeld(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := perMinute(t, a, 10_000), minuteStart
		holder := newSingle(t, rule, Holding).do(now, 5000)
		lent, err := holder.Lend(now, holder.call(algorithm.Take, 1), &borrow.Request{Lease: 7, Number: 1, Want: 100})
		if err != nil || lent.Right == 0 {
			t.Fatalf("%+v, %v; want a loan", lent, err)
		}
		hold := holder.call(algorithm.Take, 30)
		hold.Hold = algorithm.HoldRef{Kind: algorithm.Guess, Requester: 1, Serial: 1}
		decide(t, holder.Table, now, hold)
		before := holder.copy(now)
		if v := decide(t, holder.Table, now, holder.call(algorithm.Refund, limit.MaxCost)); v.Remaining != 10_000-lent.Right-30 {
			t.Errorf("%d are lent and 30 held, but %d are left", lent.Right, v.Remaining)
		}
		next := newSingle(t, rule, Acquiring).merge(now, Streamed, before).merge(now, Firsthand, holder.copy(now))
		next.merge(now, Copied, before).wantLeft(now, 10_000-lent.Right, "the next owner")
	})
}

func TestMarksAreBounded(t *testing.T) {
	const memory, room = 1 << 20, 1 << 20 / markDivisor / markBytes
	rule, now := perMinute(t, limit.FixedWindow, 1000), minuteStart
	holder := single{holding(Config{Partitions: 1, Memory: memory}), t, rule}
	refundMany := func(from int, age time.Duration) int64 {
		for i := range room {
			c := on(holder.Table, key(from+i), rule)
			decide(t, holder.Table, now, c)
			c.Mode, c.Age = algorithm.Refund, age
			decide(t, holder.Table, now, c)
		}
		return holder.Stats().Marks
	}
	if marks := refundMany(0, time.Millisecond); marks != room/2 {
		t.Errorf("denied requests have %d marks, want %d", marks, room/2)
	}
	if marks := refundMany(room, 0); marks != room {
		t.Errorf("there are %d marks, want %d", marks, room)
	}

	// A reset still gets a mark, which outweighs a copy from before a refund that got none.
	copyOf := func() dated { return dated{now, holder.ExportThese(0, now, []ID{holder.call(algorithm.Peek, 1).ID})} }
	holder.do(now, 1000)
	before := copyOf()
	holder.do(now, -1000).Sweep(now, 1)
	if after := copyOf(); len(after.entries) > 0 {
		t.Fatalf("the refund has left %+v", after.entries)
	}
	holder.do(now, reset)
	newSingle(t, rule, Acquiring).merge(now, Copied, before, copyOf()).wantLeft(now, 1000, "the next owner")
	check(t, holder.Table)
	holder.SetPhase(0, None)
	if s := holder.Stats(); s.Bytes != 0 || s.Marks != 0 {
		t.Errorf("%+v; want nothing", s)
	}
}

func TestMarksMoveToAnotherCluster(t *testing.T) {
	rule, now := perMinute(t, limit.FixedWindow, 1000), minuteStart
	drain := func(s single) (d dated) {
		for entries := range s.Detach().Drain(now, 10) {
			d = dated{now, entries}
		}
		if stats := s.Stats(); stats.Bytes != 0 || stats.Marks != 0 {
			t.Errorf("%+v; want nothing", stats)
		}
		return d
	}
	holder := newSingle(t, rule, Holding).do(now, 900)
	stale := holder.copy(now)
	carried := drain(holder.do(now, -600))
	newSingle(t, rule, Holding).merge(now, Copied, stale).merge(now, Copied, carried).wantLeft(now, 100, "a holder keeps its own charges")
	newSingle(t, rule, Holding).merge(now, Copied, carried, stale).wantLeft(now, 700, "the mark has moved")

	replica := newSingle(t, rule, Replica)
	imported(t, replica.Table, 0, now, drain(newSingle(t, rule, Holding).do(now, 900)).entries)
	other := newSingle(t, rule, Holding).do(now, 1000, -1000)
	imported(t, other.Table, 0, now, replica.copy(now).entries)
	other.wantLeft(now, 100, "the other cluster's charges stay")
}

// Copies that disagree about the end of a window follow the one that is ahead, with or without marks. That gives
// room early, but none that the holder would not have had a moment later.
func TestMergeAtTheEndOfAWindow(t *testing.T) {
	const lag = int64(5 * time.Millisecond)
	for a, early := range map[limit.Algorithm]int64{limit.FixedWindow: 299, limit.SlidingWindowCounter: 1} {
		rule := perMinute(t, a, 1000)
		end := minuteStart + int64(119*time.Second)
		used := func() single { return newSingle(t, rule, Holding).do(minuteStart, 300).do(end-int64(time.Second), 300) }
		ahead := used()
		if a == limit.FixedWindow {
			ahead.do(end, 1)
		}
		now := end - lag
		merged := used().merge(now, Copied, dated{now, ahead.copy(end).entries})
		merged.wantLeft(now, used().left(now)[0]+early, a.String()+" before the end")
		merged.wantLeft(end, ahead.left(end)[0], a.String()+" at the end")
	}
}
