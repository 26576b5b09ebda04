package transfer

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// roomySlack is so large that no charge of these tests is urgent.
const roomySlack = 1 << 40

// count has the table count a check, and enters its charge.
func (p *peer) count(partition int, counter uint64, check owner.CheckID) Due {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: roomySlack, Window: 1000 * time.Hour})
	if err != nil {
		p.t.Fatal(err)
	}
	call := owner.Call{ID: owner.ID{Lo: counter}, Partition: partition, Check: check}
	call.Charge = algorithm.Charge{Counter: []byte("counter"), Rule: rule, Cost: 1}
	p.table.DecideUntil(p.DecideUntil())
	if err := p.table.Decide(p.now, &call, new(limit.Verdict)); err != nil {
		p.t.Fatal(err)
	}
	_, due := p.Charge(partition, call.ID, 1, roomySlack, nil)
	return due
}

// passInContact lets time pass, and keeps the fence open.
func (p *peer) passInContact(d int64) {
	p.pass(time.Duration(d))
	p.hear("b", &HeartbeatReply{At: p.now})
}

// confirmCounters confirms the batches that were sent to b, and returns how many counters they had.
func (p *peer) confirmCounters() (n int) {
	for _, b := range p.confirm("b") {
		n += len(b.Chunk.Entries)
	}
	return n
}

func TestLawAChargeLeavesWithTheFlushThatItAsksFor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const step = heartbeatEvery
		p, mine := settled(t)
		p.Replicate(p.now)
		var pending, early bool
		for range 25 {
			partition := rapid.SampledFrom(mine).Draw(t, "partition")
			switch rapid.SampledFrom([]string{"check", "check", "nothing", "async", "early"}).Draw(t, "charge") {
			case "check":
				charge(p, partition, 1, 1, roomySlack, nil)
				pending = true
			case "async":
				p.ChargeAsync(partition, owner.ID{Lo: 2})
				pending, early = true, true
			case "early":
				charge(p, partition, 3, 1, roomySlack, nil)
				p.FlushEarly()
				pending, early = true, true
			}
			p.passInContact(step)
			sent := len(p.confirm("b")) > 0
			switch {
			case sent && !early && p.now%flushEvery != 0:
				t.Fatal("checks were sent before their flush")
			case !sent && early && p.now%earlyFlushEvery == 0:
				t.Fatal("an early flush sent nothing")
			case !sent && pending && p.now%flushEvery == 0:
				t.Fatal("a flush sent nothing")
			case sent:
				pending, early = false, false
			}
		}
	})
}

// However many counters change in a second, a flush has only the few that did not crowd their partitions, and those
// that changed while the driver waited for ReplicateEvery.
func TestAFlushStaysSmallUnderLoad(t *testing.T) {
	for _, perStep := range []int{1, 10, 200} {
		p, mine := settled(t)
		most := len(mine)*(crowdedAt-1) + perStep
		charged, sent := 0, 0
		for range flushEvery / ReplicateEvery {
			due := NotDue
			for range perStep {
				charged++
				due = max(due, p.count(mine[charged%len(mine)], uint64(charged), 0))
			}
			flushed := 0
			for range 4 { // the standby confirms before a batch would be repeated
				p.passInContact(ReplicateEvery / 4)
				flushed += p.confirmCounters()
			}
			if due == Later {
				p.Replicate(p.now)
				p.drain()
				flushed += p.confirmCounters()
			}
			if flushed > most {
				t.Fatalf("%d counters per step: a flush has %d counters, want at most %d", perStep, flushed, most)
			}
			sent += flushed
		}
		if sent != charged {
			t.Errorf("%d counters per step: %d of %d were sent", perStep, sent, charged)
		}
	}
}

// A few busy counters crowd no partition, but each brings the ids of a whole second's checks.
func TestTheChecksOfAFlushDoNotOverfillAMessage(t *testing.T) {
	p, mine := settled(t)
	p.cfg.Chunk = 40
	for i := range 1000 * len(mine) {
		p.count(mine[i%len(mine)], 1, owner.NewCheckID(uint32(i)))
	}
	p.Replicate(p.now)
	p.drain()
	batches := 0
	for _, m := range said[*Replicate](p, "b") {
		checks := 0
		for _, b := range m.Batches {
			checks += len(b.Chunk.Checks)
		}
		if checks == 0 || checks > p.cfg.Chunk*checksWorth {
			t.Errorf("a message has the ids of %d checks", checks)
		}
		batches += len(m.Batches)
	}
	if batches != len(mine) {
		t.Errorf("%d batches were sent, want %d", batches, len(mine))
	}
}

func TestOnlyAWaitingReplyMakesANodeWatchItsStandby(t *testing.T) {
	p, mine := settled(t)
	p.count(mine[0], 1, 0)
	p.Replicate(p.now)
	if p.replicatesTo(p.view.find("b")) {
		t.Error("the standby is watched after a routine flush")
	}
	charge(p, mine[0], 1, 1, 0, "reply")
	p.ReplicateUrgent(p.now)
	if !p.replicatesTo(p.view.find("b")) {
		t.Error("the standby is not watched while a reply waits")
	}
}
