package reports

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func known(kind hold.RefundKind) func() (hold.RefundKind, bool) {
	return func() (hold.RefundKind, bool) { return kind, true }
}

// charge has the owner count a request.
func (r *rig) charge(rule *algorithm.Rule, name string, cost int64) *owner.Call {
	c := call(rule, name, algorithm.Take, cost)
	r.decide(r.table, c)
	return c
}

// deny has the owner count a request that is then denied.
func (r *rig) deny(rule *algorithm.Rule, name string, kind hold.RefundKind) {
	r.queue.Refund(r.now, r.now, r.charge(rule, name, 1), known(kind))
}

// copyTo merges the owner's counters into another table.
func (r *rig) copyTo(table *owner.Table) {
	for p := range partitions {
		entries, _, _ := r.table.Export(p, r.now, 0, 1000)
		if err := table.Import(p, r.now, entries); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *rig) newReplica() *owner.Table {
	table := owner.NewTable(owner.Config{Partitions: partitions, Now: func() int64 { return r.now }})
	for p := range partitions {
		table.SetPhase(p, owner.Replica)
	}
	return table
}

func (r *rig) takeOver(replica *owner.Table) {
	r.now++
	for p := range partitions {
		replica.SetPhase(p, owner.Acquiring)
		replica.SetPhase(p, owner.Holding)
	}
	r.table = replica
}

// Whichever reports and answers are lost, and however often the replica takes over, each refund applies once.
func TestLawDeniedRequestsCostNothing(t *testing.T) {
	algorithms := []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowCounter, limit.SlidingWindowLog, limit.TokenBucket}
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 2))
		rule := newRule(t, algorithms[seed%4], 1000, 10_000*time.Hour)
		r := newRig(t, 0)
		replica := r.newReplica()
		var allowed int64
		for range 200 {
			switch random.IntN(8) {
			case 0:
				r.charge(rule, "k", 1)
				allowed++
			case 1:
				r.allow(rule, "k")
				allowed++
			case 2:
				r.down, r.mute = random.IntN(2) == 0, random.IntN(2) == 0
			case 3:
				r.run(hold.TendEvery)
			case 4:
				r.copyTo(replica)
				r.takeOver(replica)
				replica = r.newReplica()
			default:
				r.deny(rule, "k", hold.Confirmed)
			}
			r.copyTo(replica)
		}
		r.down, r.mute = false, false
		r.run(5 * time.Second)
		r.wantUsed(rule, "k", allowed)
		r.wantEmpty()
	}
}

func TestARefundIsSentAtOnceUnlessTheOwnerIsSilent(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10_000, time.Hour)
	for range 2 * perLane {
		r.deny(rule, "k", hold.Confirmed)
		r.wantUsed(rule, "k", 0)
	}
	r.queue.Refund(r.now, r.now, call(rule, "k", algorithm.Take, 1), known(hold.NoRefund))
	r.wantEmpty()

	r.down, r.settles = true, 0
	for range 5000 {
		r.deny(rule, "k", hold.Confirmed)
	}
	if r.settles != promptPerLane || r.queue.Bytes() > 2*counterBytes {
		t.Errorf("a flood has caused %d messages, and takes %d bytes", r.settles, r.queue.Bytes())
	}
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 0)
}

func TestACallInDoubtIsRefundedOnlyIfItWasCounted(t *testing.T) {
	rule := newRule(t, limit.FixedWindow, 10, 24*time.Hour)
	for name, c := range map[string]struct {
		counted hold.RefundKind
		known   bool
		used    int64
	}{
		"counted":     {hold.Unconfirmed, true, 3},
		"not counted": {hold.NoRefund, true, 5},
		"never known": {hold.NoRefund, false, 5},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0)
			r.charge(rule, "k", 5)
			answeredAt := r.now + int64(time.Second)
			r.queue.Refund(r.now, r.now, call(rule, "k", algorithm.Take, 2), func() (hold.RefundKind, bool) {
				if r.now < answeredAt {
					return hold.NoRefund, false
				}
				return c.counted, c.known
			})
			if r.queue.Cancel(call(rule, "k", algorithm.Refund, 1)) {
				t.Error("a caller's refund was taken out of a denied call")
			}
			r.run(MaxDoubt + time.Second)
			r.wantUsed(rule, "k", c.used)
			r.wantEmpty()
		})
	}
}

func TestACallersRefundOfACallInDoubt(t *testing.T) {
	rule := newRule(t, limit.FixedWindow, 10, 24*time.Hour)
	for _, counted := range []bool{false, true} {
		r := newRig(t, 0)
		answered := false
		r.queue.AddUnlessCounted(r.now, call(rule, "k", algorithm.Take, 5), func() (bool, bool) { return answered && counted, answered })
		if !r.queue.Cancel(call(rule, "k", algorithm.Refund, 2)) {
			t.Fatal("the refund was not taken")
		}
		if counted {
			r.charge(rule, "k", 5)
		}
		answered = true
		r.run(time.Second)
		r.wantUsed(rule, "k", 3)
	}
}

func TestACallersRefundCancelsNoOtherRefund(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 100, time.Hour)
	r.down = true
	r.allow(rule, "k")
	r.run(hold.TendEvery)
	r.allow(rule, "k")
	for range 2 * promptPerLane {
		r.deny(rule, "k", hold.Confirmed)
	}
	for i := range 3 {
		if got := r.queue.Cancel(call(rule, "k", algorithm.Refund, 1)); got != (i < 2) {
			t.Errorf("refund %d of 2 allowed requests: %v", i+1, got)
		}
	}
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 0)
}

// The owner fails before it has replicated the charge. The refund would give back another request's cost.
func TestARefundOfAnUnconfirmedChargeEndsWithItsOwner(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	replica := r.newReplica()
	r.charge(rule, "k", 3)
	r.copyTo(replica)
	r.down = true
	r.deny(rule, "k", hold.Unconfirmed)
	r.takeOver(replica)
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 3)

	r.deny(rule, "k", hold.Unconfirmed)
	r.wantUsed(rule, "k", 3)
	r.wantEmpty()
}

// The new owner has the charges of the old owner, but only those since that node took over from a failed one.
func TestARefundOfAnUnconfirmedChargeSurvivesAHandoff(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10, 24*time.Hour)
	r.down = true
	r.queue.Refund(r.now, r.now, call(rule, "k", algorithm.Take, 2), known(hold.Unconfirmed))
	r.run(time.Second)
	tookOver := r.now
	r.charge(rule, "k", 3)
	r.run(time.Second)
	r.deny(rule, "k", hold.Unconfirmed)
	heir := r.newReplica()
	r.copyTo(heir)
	r.run(time.Second)
	for p := range partitions {
		heir.SetPhase(p, owner.Acquiring)
		heir.SetIntactSince(p, tookOver)
		heir.SetPhase(p, owner.Holding)
	}
	r.table, r.down = heir, false
	r.run(time.Second)
	r.wantUsed(rule, "k", 3)
}

// Another node takes over without the unconfirmed charges. When the first owner returns, the merge absorbs those charges,
// so their refunds would give back what the other node has counted.
func TestARefundOfAnUnconfirmedChargeEndsWithATakeover(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	first, heir := r.table, r.newReplica()
	r.charge(rule, "k", 3)
	r.copyTo(heir)
	r.down = true
	for range 4 {
		r.deny(rule, "k", hold.Unconfirmed)
	}
	first.DecideUntil(r.now + int64(time.Second))
	r.run(4 * time.Second)
	r.takeOver(heir)
	r.charge(rule, "k", 7)

	first.DecideUntil(0)
	for p := range partitions {
		first.SetPhase(p, owner.Released)
		first.SetPhase(p, owner.Acquiring)
	}
	r.copyTo(first)
	r.takeOver(first)
	first.DecideUntil(r.now + int64(time.Minute))
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 10)
}

// The charge has expired by the time that its refund arrives, so the refund would give back later requests.
func TestALateRefundFreesNoOtherRequest(t *testing.T) {
	for _, alg := range []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowLog, limit.TokenBucket} {
		r := newRig(t, 0)
		rule := newRule(t, alg, 10, time.Second)
		late := call(rule, "k", algorithm.Refund, 5)
		late.Hold, late.Age = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}, 1100*time.Millisecond
		r.charge(rule, "k", 10)
		r.decide(r.table, late)
		r.wantUsed(rule, "k", 10)
	}
}

func TestTheRequestThatOpenedAWindowIsRefunded(t *testing.T) {
	r := newRig(t, 0)
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: time.Hour, Starts: limit.StartsFirstRequest})
	if err != nil {
		t.Fatal(err)
	}
	began := r.now
	r.run(time.Second)
	r.queue.Refund(r.now, began, r.charge(rule, "k", 1), known(hold.Confirmed))
	r.wantUsed(rule, "k", 0)
}

func TestARefundDoesNotGoToTheNextWindowOfAFirstRequest(t *testing.T) {
	r := newRig(t, 0)
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Window: time.Hour, Starts: limit.StartsFirstRequest})
	if err != nil {
		t.Fatal(err)
	}
	r.charge(rule, "k", 1)
	r.now += int64(time.Hour - time.Second)
	r.down = true
	r.deny(rule, "k", hold.Confirmed)
	r.run(2 * time.Second)
	r.charge(rule, "k", 5)
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 5)
}

// A counter forgets the id of a refund soon afterwards, and would then apply the refund again.
func TestARefundIsNotRepeatedForever(t *testing.T) {
	r := newRig(t, 0)
	r.mute = true
	r.deny(newRule(t, limit.FixedWindow, 10, 24*time.Hour), "k", hold.Confirmed)
	r.run(owner.RepeatRefund + 2*time.Second)
	r.wantEmpty()
}

func TestAllowedRequestsDoNotWaitBehindRefunds(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	r.down = true
	for i := range 20 * perLane * partitions {
		r.deny(rule, fmt.Sprint(i), hold.Confirmed)
	}
	r.allow(rule, "k")
	r.down = false
	r.run(2 * hold.TendEvery)
	r.wantUsed(rule, "k", 1)
}

func TestARefundFromBeforeAResetIsDropped(t *testing.T) {
	r := newRig(t, 0)
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	r.down = true
	r.deny(rule, "k", hold.Confirmed)
	r.run(time.Second)
	r.decide(r.table, call(rule, "k", algorithm.Refund, limit.MaxCost))
	r.charge(rule, "k", 2)
	r.down = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 2)
}

func TestAFloodOfRefundsLeavesRoomForReports(t *testing.T) {
	const memory = 100 * counterBytes
	r := newRig(t, memory)
	lost := 0
	r.queue.refundLost = func() { lost++ }
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	r.down = true
	for i := range 200 {
		r.deny(rule, fmt.Sprint(i), hold.Confirmed)
		r.queue.Refund(r.now, r.now, call(rule, "late", algorithm.Take, 1), func() (hold.RefundKind, bool) { return hold.NoRefund, false })
	}
	r.allow(rule, "k")
	if lost < 300 || r.queue.Dropped() != 0 || r.queue.Bytes() <= memory/2 {
		t.Errorf("%d refunds and %d reports were dropped, at %d bytes", lost, r.queue.Dropped(), r.queue.Bytes())
	}
}

// An owner without room for the id of a refund must not replicate the refund, or the next owner would apply it again.
func TestAFloodOfRefundsGivesNoExtraRequests(t *testing.T) {
	r := newRig(t, 0)
	r.table = owner.NewTable(owner.Config{Partitions: partitions, Memory: 1 << 20, Now: func() int64 { return r.now }})
	for p := range partitions {
		r.table.SetPhase(p, owner.Holding)
	}
	rule := newRule(t, limit.FixedWindow, 10, time.Hour)
	for i := range 1000 {
		r.deny(rule, fmt.Sprint(i%50), hold.Confirmed)
	}
	replica := r.newReplica()
	r.charge(rule, "k", 3)
	denied := r.charge(rule, "k", 1)
	r.copyTo(replica)
	r.mute = true
	r.queue.Refund(r.now, r.now, denied, known(hold.Confirmed))
	r.wantUsed(rule, "k", 3)
	r.copyTo(replica)
	r.takeOver(replica)
	r.mute = false
	r.run(time.Second)
	r.wantUsed(rule, "k", 3)
}
