package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// report sends a fallback report for requests that were allowed at the given time.
func (s single) report(now, allowedAt, cost int64) single {
	c := s.call(algorithm.Settle, cost)
	c.Age = time.Duration(now - allowedAt)
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: uint64(allowedAt), Kind: algorithm.Exact}
	decide(s.t, s.Table, now, c)
	return s
}

func TestANewOwnerIgnoresReportsFromBeforeAReset(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, resetAt, now := perMinute(t, a, 100), minuteStart+10, minuteStart+20
		holder := newSingle(t, rule, Holding).do(minuteStart, reset)
		first := holder.copy(minuteStart)
		second := holder.do(resetAt, reset).do(now, 1, -1).copy(now)
		timeless := holder.copy(now) // as version 0.4.0 passes it on
		timeless.entries[0].Mark.HasReset = false
		for _, copies := range [][]dated{{first, second, timeless}, {timeless, second, first}} {
			next := newSingle(t, rule, Holding).merge(now, Copied, copies...)
			next.report(now, resetAt-1, 50).report(now, resetAt+1, 7).wantLeft(now, 93, "the next owner")
		}
	})
}

func TestOtherClientsResetsCancelNoReport(t *testing.T) {
	holder := newSingle(t, perMinute(t, limit.FixedWindow, 100), Holding)
	for i := range uint64(2 * keptResets) {
		holder.NoteReset(minuteStart, ID{Lo: i})
	}
	holder.report(minuteStart, minuteStart-1, 7).wantLeft(minuteStart, 93, "the holder")
}

// Law: whatever charges and refunds the successor of a frozen holder has missed, its reset clears the earlier usage
// and none of the later usage.
func TestLawAResetOutlivesAFrozenHolder(t *testing.T) {
	law := func(t *testing.T, rule *algorithm.Rule) {
		for seed := range uint64(300) {
			r := rand.New(rand.NewPCG(seed, 5))
			frozen := newSingle(t, rule, Holding)
			frozen.merge(minuteStart, HandedOff, newSingle(t, rule, Holding).do(minuteStart, 1).copy(minuteStart))
			copies, now := frozen.live(r, minuteStart, 1+r.IntN(8))
			successor := newSingle(t, rule, Holding)
			if r.IntN(3) > 0 {
				successor.merge(now, Streamed, frozen.copy(now))
			}
			frozen.do(now, 1+r.Int64N(400), -1-r.Int64N(10))
			copies = append(copies, frozen.copy(now))

			now += int64(3 * time.Second)
			later, now := successor.do(now, reset).live(r, now, 1+r.IntN(5))
			copies = append(copies, later...)
			want := successor.left(now)
			for name, node := range map[string]single{
				"the frozen holder": frozen.through(Released, Acquiring),
				"its successor":     successor,
				"a third node":      newSingle(t, rule, Acquiring),
			} {
				if got := node.merge(now, Copied, pick(rand.New(rand.NewPCG(seed, 6)), copies, 6)...).left(now); got != want {
					t.Fatalf("seed %d: %s has %v left, want %v", seed, name, got, want)
				}
			}
		}
	}
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		law(t, perMinute(t, a, 1000))
		law(t, regionShare(t, a))
	})
	t.Run("first_request", func(t *testing.T) { law(t, fromFirstRequest(t)) })
}

// The delay makes the first reset seem later than the second.
func TestADelayedResetErasesNoLaterCharges(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		rule, now := perMinute(t, a, 100), minuteStart+int64(time.Second)
		delayed := dated{now, newSingle(t, rule, Holding).do(minuteStart, reset).copy(minuteStart).entries}
		used := newSingle(t, rule, Holding).do(minuteStart+1, reset).do(now, 60).copy(now)
		newSingle(t, rule, Replica).merge(now, Streamed, delayed, used, delayed).wantLeft(now, 40, "the replica")
	})
}

func TestAnAbandonedAcquisitionUndoesNoReset(t *testing.T) {
	rule, now := perMinute(t, limit.FixedWindow, 100), minuteStart
	holder := newSingle(t, rule, Holding).do(now, 80)
	stale := newSingle(t, rule, Acquiring).merge(now, HandedOff, holder.copy(now)).through(Replica)
	stale.through(Acquiring).merge(now, HandedOff, holder.do(now, reset, 5).copy(now)).wantLeft(now, 95, "the next owner")
}

// The holder never saw the reset, because the node that made it failed before replicating it.
func TestAnUnconfirmedResetErasesNoHandoff(t *testing.T) {
	rule, now := perMinute(t, limit.FixedWindow, 100), minuteStart
	stale := newSingle(t, rule, Holding).do(now, reset).copy(now)
	used := newSingle(t, rule, Holding).do(now, 80).copy(now)
	newSingle(t, rule, Acquiring).merge(now, Copied, stale).merge(now, HandedOff, used).wantLeft(now, 20, "the mark comes first")
	newSingle(t, rule, Acquiring).merge(now, HandedOff, used).merge(now, Copied, stale).wantLeft(now, 20, "the mark comes last")
}

func TestResetsOfTheLargestLimitKeepReachingTheReplica(t *testing.T) {
	rule := perMinute(t, limit.FixedWindow, limit.MaxLimit)
	holder, replica := newSingle(t, rule, Holding), newSingle(t, rule, Replica)
	for now := minuteStart; now < minuteStart+600 && !t.Failed(); now++ {
		used := holder.do(now, 50).copy(now)
		replica.merge(now, Streamed, used, holder.do(now, reset, 1).copy(now), used).wantLeft(now, limit.MaxLimit-1, "the replica")
	}
}

// Law: in whatever order a table learns of resets, every reset stays effective, and saved fallback usage of another counter
// is ignored only if keptResets resets came after it.
func TestLawResetsAreForgottenOldestFirst(t *testing.T) {
	const resets = 5 * keptResets
	timeOf := func(i int) int64 { return minuteStart + int64(i) }
	for seed := range uint64(3) {
		table := NewTable(Config{})
		for _, i := range rand.New(rand.NewPCG(seed, 1)).Perm(resets) {
			table.NoteReset(timeOf(i), ID{Lo: uint64(i)})
		}
		for i := range resets {
			if !table.ResetSince(ID{Lo: uint64(i)}, timeOf(i)) {
				t.Fatalf("seed %d: usage from just before reset %d would be restored", seed, i)
			}
		}
		if table.ResetSince(ID{Hi: 1}, timeOf(resets-keptResets)) {
			t.Errorf("seed %d: recent usage of a counter without a reset would be ignored", seed)
		}
		if kept := len(table.resets.times); kept > 2*keptResets {
			t.Errorf("seed %d: the table remembers %d resets", seed, kept)
		}
	}
}
