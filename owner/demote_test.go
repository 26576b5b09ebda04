package owner

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
)

// through takes the partition through the given phases.
func (s single) through(phases ...Phase) single {
	for _, phase := range phases {
		s.SetPhase(0, phase)
	}
	return s
}

func TestAnOldHolderDoesNotUndoItsSuccessorsReset(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		now, rule := minuteStart, perMinute(t, a, 100)
		first := newSingle(t, rule, Holding).do(now, 80)
		old := newSingle(t, rule, Holding).merge(now, Firsthand, first.copy(now))
		old.through(Released, Replica).wantLeft(now, 20, "the kept copy")

		kept := old.copy(now)
		successor := newSingle(t, rule, Holding).merge(now, Firsthand, kept).do(now, reset, 5)
		successor.merge(now, kept.entries[0].Origin, kept).wantLeft(now, 95, "the successor")
		old.through(Acquiring).merge(now, Copied, successor.copy(now)).wantLeft(now, 95, "the old holder")
	})
}

func TestAnOldHolderKeepsLoansAndHoldsAsAReplicaDoes(t *testing.T) {
	eachAlgorithm(t, func(t *testing.T, a limit.Algorithm) {
		now, rule := minuteStart, perMinute(t, a, 10_000)
		old := newSingle(t, rule, Holding).do(now, 500)
		lent, err := old.Lend(now, old.call(algorithm.Take, 1), &borrow.Request{Lease: 7, Number: 1, Want: 100})
		if err != nil || lent.Right == 0 {
			t.Fatalf("%+v, %v; want a loan", lent, err)
		}
		hold := old.call(algorithm.Take, 30)
		hold.Hold = algorithm.HoldRef{Kind: algorithm.Guess, Requester: 1, Serial: 1}
		decide(t, old.Table, now, hold)
		replica := newSingle(t, rule, Replica).merge(now, Streamed, old.copy(now))

		old.through(Released, Replica, Acquiring, Holding)
		if holds := old.ExportHolds(0, now); len(holds) > 0 {
			t.Errorf("it still has the holds %+v", holds)
		}
		reply, err := old.Lend(now, old.call(algorithm.Take, 1), &borrow.Request{Lease: 7, Number: 2, Right: lent.Right})
		if err != nil || !reply.Unknown {
			t.Errorf("%+v, %v; want the lease to be unknown", reply, err)
		}
		old.merge(now, Copied, replica.copy(now)).wantLeft(now, 9500-lent.Right, "the old holder")
	})
}

func TestAnOldHolderDropsCountersThatHaveNoReplica(t *testing.T) {
	spec := per(100, time.Minute, limit.SlidingWindowLog)
	spec.Durability = limit.DurabilityNone
	old := newSingle(t, mustRule(t, spec), Holding).do(minuteStart, 80, -10)
	old.through(Released, Replica).wantLeft(minuteStart, 100, "the old holder")
}
