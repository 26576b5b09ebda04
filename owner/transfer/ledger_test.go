package transfer

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// confirm acknowledges all copies that were sent to a node.
func (p *peer) confirm(id membership.NodeID) (copies []Batch) {
	for _, m := range said[*Replicate](p, id) {
		back := &ReplicateReply{}
		for _, c := range m.Batches {
			back.Confirmations = append(back.Confirmations, Confirmation{Partition: c.Partition, Stream: c.Stream, Number: c.Number})
		}
		copies = append(copies, m.Batches...)
		p.hear(id, back)
	}
	return copies
}

// settled is node a, which holds what it owns besides b, and b has copies of all.
func settled(t rapid.TB) (p *peer, mine []int) {
	p = newPeer(t, record("b", membership.Serving))
	p.deny("b")
	mine = owned(t, "a", "b")
	for len(p.confirm("b")) > 0 {
	}
	if p.Unguarded() != 0 {
		t.Fatalf("%d partitions have no copy", p.Unguarded())
	}
	return p, mine
}

// replied takes the replies that may go.
func (p *peer) replied() (replies []Reply) {
	p.wants = slices.DeleteFunc(p.wants, func(a Action) bool {
		pay, ok := a.(SendReplies)
		if ok {
			replies = append(replies, pay.Replies...)
		}
		return ok
	})
	return replies
}

func charge(p *peer, partition int, counter uint64, cost, slack int64, r Reply) string {
	waits, due := p.Charge(partition, owner.ID{Lo: counter}, cost, slack, r)
	return fmt.Sprintf("waits %v, %s", waits, [...]string{"not due", "later", "now"}[due])
}

func TestChargesGoWhenTheyAreDue(t *testing.T) {
	p, mine := settled(t)
	for i, step := range []struct {
		partition     int
		counter       uint64
		slack         int64
		want, meaning string
	}{
		{mine[0], 1, 100, "waits false, not due", "a tick will send it"},
		{mine[0], 1, 100, "waits false, not due", "2 of 100 are used"},
		{mine[1], 2, 1, "waits false, not due", "it uses all the slack, but it is the counter's first"},
		{mine[1], 2, 3, "waits false, now", "2 of 3 are used"},
		{mine[1], 2, 3, "waits false, not due", "it was hurried"},
		{mine[1], 2, 3, "waits true, not due", "it was hurried"},
		{mine[0], 3, 0, "waits true, now", "another partition"},
	} {
		if got := charge(p, step.partition, step.counter, 1, step.slack, i); got != step.want {
			t.Errorf("charge %d (%s): %s", i, step.meaning, got)
		}
	}
	p.Replicate(p.now)
	p.drain()
	if sent := said[*Replicate](p, "b"); len(sent) != 1 || len(sent[0].Batches) != 2 {
		t.Errorf("not one message of two partitions: %+v", sent)
	}
	if got := charge(p, mine[0], 1, 1, 100, 99); got != "waits false, not due" {
		t.Errorf("after Owe: %s", got)
	}
	if got := charge(p, mine[1], 2, 1, 0, 100); got != "waits true, now" {
		t.Errorf("after Owe, hurried anew: %s", got)
	}
}

// At a limit of 100, a key's second charge must not wait for the timer.
func TestASecondChargeSendsTheFirst(t *testing.T) {
	p, mine := settled(t)
	charge(p, mine[0], 1, 1, 1, 1)
	if got := charge(p, mine[0], 1, 1, 1, 2); got != "waits true, now" {
		t.Errorf("the second charge: %s", got)
	}
}

func TestTicksSendWhatNobodyWaitsFor(t *testing.T) {
	p, mine := settled(t)
	for range 3 {
		charge(p, mine[0], 1, 1, 1, 1)
		charge(p, mine[1], 2, 1, 1, 2)
		var sent []Batch
		for range flushEvery / ms {
			p.pass(time.Millisecond)
			p.hear("b", &HeartbeatReply{At: p.now})
			sent = append(sent, p.confirm("b")...)
		}
		if len(sent) != 2 {
			t.Fatalf("%d batches were sent within flushEvery, want 2", len(sent))
		}
	}
}

func TestManyChangedCountersGoSooner(t *testing.T) {
	p, mine := settled(t)
	for range 2 {
		var later []int
		for i := range 4 * crowdedAt {
			if got := charge(p, mine[i%2], uint64(i), 1, 100, i); got != "waits false, not due" {
				later = append(later, i)
			}
		}
		if want := []int{2*crowdedAt - 2}; !slices.Equal(later, want) {
			t.Errorf("the charges %v were due, want %v", later, want)
		}
		p.Replicate(p.now)
		p.drain()
		p.confirm("b")
	}
}

// What is charged while nothing more may leave is sent by the acknowledgement.
func TestAnAcknowledgementSendsWhatCouldNotLeave(t *testing.T) {
	p, mine := settled(t)
	for i := range uint64(batchesAhead) {
		charge(p, mine[0], i, 1, 0, i)
		p.Replicate(p.now)
	}
	p.drain()
	if got := charge(p, mine[0], 99, 1, 0, 99); got != "waits true, not due" {
		t.Errorf("%s", got)
	}
	p.Replicate(p.now)
	p.drain()
	if first := p.confirm("b"); len(first) != batchesAhead {
		t.Fatalf("%d copies left", len(first))
	}
	if rest := p.confirm("b"); len(rest) != 1 {
		t.Errorf("then %d, not 1", len(rest))
	}
	if n := len(p.replied()); n != batchesAhead+1 {
		t.Errorf("%d replies went", n)
	}
}

// A partition that is released keeps its standby: replies to what was charged before may
// wait for batches that have not left yet.
func TestRepliesGoAfterTheRelease(t *testing.T) {
	p, mine := settled(t)
	for i := range uint64(batchesAhead + 1) {
		charge(p, mine[0], i, 1, 0, i)
		p.Replicate(p.now)
	}
	p.Suspended(p.now)
	p.drain()
	p.want(owner.Released, mine[0])
	for len(p.confirm("b")) > 0 {
	}
	if n := len(p.replied()); n != batchesAhead+1 {
		t.Errorf("%d replies went", n)
	}
	p.want(owner.Released, mine[0])
}

// A node without peers answers at once. A node with a new standby does not.
func TestRepliesWaitFromTheFirstBatch(t *testing.T) {
	alone := newPeer(t)
	if got := charge(alone, 0, 1, 1, 0, 1); got != "waits false, not due" {
		t.Errorf("alone: %s", got)
	}
	p := newPeer(t, record("b", membership.Serving))
	p.deny("b")
	i := owned(t, "a", "b")[0]
	if got := charge(p, i, 1, 1, 0, 1); got != "waits true, now" {
		t.Errorf("unseeded: %s", got)
	}
	snapshot := p.confirm("b")
	p.Replicate(p.now)
	p.drain()
	again := p.confirm("b")
	if len(snapshot) == 0 || !slices.ContainsFunc(again, func(c Batch) bool { return c.Partition == i && c.Number > 1 }) {
		t.Errorf("snapshot %+v, then %+v", snapshot, again)
	}
}

// What was charged is on its way, or the next flush or acknowledgement will send it. If a reply waits
// for it, somebody was told to flush at once. Every reply that waits goes once, and no other.
func TestLawOwe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, mine := settled(t)
		told, waiting := false, map[Reply]bool{}
		look := func() {
			p.drain()
			for _, r := range p.replied() {
				if !waiting[r] {
					t.Fatalf("reply %v goes and did not wait", r)
				}
				delete(waiting, r)
			}
			for _, i := range mine {
				k := &p.ledgers[i]
				if len(k.dirty) == 0 || len(k.sent) == batchesAhead {
					continue
				}
				if !slices.Contains(p.pending.list, i) {
					t.Fatalf("partition %d owes %d counters, and no flush will send them", i, len(k.dirty))
				}
				if !told && slices.ContainsFunc(k.waits, func(w wait) bool { return !onItsWay(k, w) }) {
					t.Fatalf("a reply waits for partition %d, and nobody was told", i)
				}
			}
		}
		for n := range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 5).Draw(t, "what") {
			case 0, 1, 2:
				i := mine[rapid.IntRange(0, 1).Draw(t, "partition")]
				waits, due := p.Charge(i, owner.ID{Lo: rapid.Uint64Range(1, 3).Draw(t, "counter")}, 1, rapid.Int64Range(0, 3).Draw(t, "slack"), n)
				told = told || due == Now
				if waits {
					waiting[n] = true
				}
			case 3:
				told = false
				p.Replicate(p.now)
			case 4:
				p.confirm("b")
			case 5:
				p.pass(5 * time.Millisecond)
				p.hear("b", &HeartbeatReply{At: p.now})
			}
			look()
		}
		for range 5 {
			told = false
			p.Replicate(p.now)
			p.drain()
			p.confirm("b")
			look()
		}
		if len(waiting) > 0 {
			t.Fatalf("all has arrived, and %v wait", waiting)
		}
	})
}

// onItsWay reports whether the batches that were sent are enough to end a wait.
func onItsWay(k *ledger, w wait) bool {
	return slices.ContainsFunc(k.sent, func(b batch) bool {
		return slices.ContainsFunc(b.totals, func(t total) bool { return t.counter == w.counter && t.charged >= w.acked })
	})
}

// Goroutines that decide and charge, while standbys come and go and the
// partition changes hands under them: every reply that waits goes once, and what
// the table admitted is what it hands over.
func TestChargeRacesWithTheCore(t *testing.T) {
	p, i := holder(t)
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1 << 40, Window: 100 * 365 * 24 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	const workers, charges = 4, 2000
	var group sync.WaitGroup
	var began atomic.Bool
	admitted, waited := make([]int64, workers), make([]int, workers)
	for w := range workers {
		group.Go(func() {
			call := owner.Call{ID: owner.Seed(1).ID([]byte("k")), Partition: i, Charge: algorithm.Charge{Counter: []byte("k"), Rule: rule, Cost: 1}}
			for n := range charges {
				var v limit.Verdict
				if p.table.Decide(1, &call, &v) != nil {
					return
				}
				admitted[w]++
				began.Store(true)
				if waits, _ := p.Charge(i, call.ID, 1, int64(n%3), [2]int{w, n}); waits {
					waited[w]++
				}
			}
		})
	}
	went := map[Reply]bool{}
	note := func() {
		for _, r := range p.replied() {
			if went[r] {
				t.Errorf("reply %v goes twice", r)
			}
			went[r] = true
		}
	}
	for n := 0; n < 300 || !began.Load(); n++ {
		p.Replicate(p.now)
		p.drain()
		p.confirm("b")
		if n%50 == 49 { // b dies, and comes back
			dead := record("b", Dead)
			dead.Seq = uint64(n)
			p.Learn(p.now, []Record{dead})
			dead.Seq, dead.State = dead.Seq+1, membership.Serving
			p.Learn(p.now, []Record{dead})
		}
		note()
	}
	part := p.ask("c", i, true)
	group.Wait()
	p.hear("c", &Ack{[]Release{{i, 1, part.Release}}})
	note()
	total, all := int64(0), 0
	for w := range workers {
		total, all = total+admitted[w], all+waited[w]
	}
	if len(part.Chunk.Entries) != 1 || part.Chunk.Entries[0].State.C != total {
		t.Errorf("%d were admitted, the copy says %+v", total, part.Chunk.Entries)
	}
	if len(went) != all {
		t.Errorf("%d replies went, %d waited", len(went), all)
	}
}

// sentPartitions lists the partitions of the batches that were sent to b.
func (p *peer) sentPartitions() (list []int) {
	p.drain()
	for _, b := range p.confirm("b") {
		list = append(list, b.Partition)
	}
	return list
}

func TestAnUrgentChargeLeavesTheOthersForTheFlush(t *testing.T) {
	p, mine := settled(t)
	p.Replicate(p.now)
	charge(p, mine[0], 1, 1, 100, "daily")
	charge(p, mine[1], 2, 1, 0, "rate")
	p.ReplicateUrgent(p.now)
	if sent := p.sentPartitions(); !slices.Equal(sent, mine[1:2]) {
		t.Errorf("sent at once: %v, want %v", sent, mine[1:2])
	}
	if replies := p.replied(); !slices.Equal(replies, []Reply{"rate"}) {
		t.Errorf("replies: %v", replies)
	}

	// Urgent charges must not put off the flush.
	var sent []int
	for range flushEvery / (10 * ms) {
		p.ReplicateUrgent(p.now)
		p.pass(10 * time.Millisecond)
		sent = append(sent, p.sentPartitions()...)
	}
	if !slices.Equal(sent, mine[:1]) {
		t.Errorf("sent by the flush: %v, want %v", sent, mine[:1])
	}
}

// A driver that gets Later and Now for the calls of one frame acts only on Now.
func TestAnUrgentChargeTakesACrowdedPartitionAlong(t *testing.T) {
	p, mine := settled(t)
	for counter := range uint64(crowdedAt) {
		charge(p, mine[0], counter, 1, 100, nil)
	}
	charge(p, mine[1], 2, 1, 0, "rate")
	p.ReplicateUrgent(p.now)
	if sent := p.sentPartitions(); !slices.Contains(sent, mine[0]) || len(sent) != 2 {
		t.Errorf("sent %v, want %v", sent, mine[:2])
	}
}
