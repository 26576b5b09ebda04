package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// If a stall caused a full copy, the copy could cause the next stall.
func TestNodesThatStallCopyNoCounters(t *testing.T) {
	m := newMachine(t, machinePace, 20)
	for stall := range 2 {
		for _, p := range m.nodes {
			p.Suspended(m.now)
		}
		copied := 0
		for end := m.now + 500*ms; m.now < end; m.step() {
			for _, p := range m.nodes {
				m.enqueue(p)
			}
			if len(m.queue) > 0 {
				copied += countersOf(m.queue[0].message)
			}
		}
		if took := m.settle(); copied != 0 || took != 0 || m.nodes[0].fence.times != stall+1 {
			t.Errorf("stall %d: copied %d counters, and needed another %v", stall, copied, took)
		}
	}
}

// The node b became the holder with its attempt 5, has stalled, and asks for the replica with its attempt 9.
func TestWhenAReplicaIsSentInFull(t *testing.T) {
	const partition = 1
	batch := func(p *peer, from membership.NodeID) {
		entries := []owner.Entry{onDisk(t, "used", 3), onDisk(t, "tallied", 3)}
		p.hear(from, &Replicate{Batches: []Batch{{Partition: partition, Number: 1, Completes: true, Chunk: Chunk{Entries: entries}}}})
	}
	ask := func(p *peer, from membership.NodeID, attempt uint64) {
		p.hear(from, &Acquire{Asks: []Ask{{Partition: partition, Attempt: attempt}}})
	}
	for name, test := range map[string]struct {
		history     func(*peer)
		knownBefore uint64
		full        bool
	}{
		"b has sent the whole copy":    {func(p *peer) { batch(p, "b") }, firstAttempt, false},
		"b has pulled the copy":        {func(p *peer) { batch(p, "c"); ask(p, "b", 5); batch(p, "b") }, 6, false},
		"b has not kept its counters":  {func(p *peer) { batch(p, "b") }, 0, true},
		"b has skipped this node":      {func(p *peer) { batch(p, "c"); ask(p, "b", 5) }, firstAttempt, true},
		"b has never asked":            {func(p *peer) { batch(p, "c"); batch(p, "b") }, 6, true},
		"c has decided meanwhile":      {func(p *peer) { batch(p, "b"); batch(p, "c") }, 6, true},
		"a late batch follows c's":     {func(p *peer) { batch(p, "b"); batch(p, "c"); batch(p, "b") }, 6, true},
		"a repeated ask follows c's":   {func(p *peer) { ask(p, "b", 5); batch(p, "c"); ask(p, "b", 5) }, 6, true},
		"an overtaken ask follows c's": {func(p *peer) { ask(p, "b", 5); batch(p, "c"); ask(p, "b", 4) }, 6, true},
		"b has given up a later round": {func(p *peer) { batch(p, "c"); ask(p, "b", 7) }, 6, true},
		"the disk has been read late":  {func(p *peer) { batch(p, "b"); p.keep(partition, 0, onDisk(t, "used", 4)) }, 6, true},
	} {
		p := newNode(t, 1_700_003_700_000*ms, "a")
		p.Reset(p.now) // it joins, and so owns nothing
		p.Learn(p.now, []Record{record("b", membership.Serving), record("c", membership.Serving)})
		test.history(p)
		tallied := onDisk(t, "tallied", 3)
		look := owner.Call{ID: tallied.ID, Partition: partition, Look: true, Step: owner.TallyTake}
		look.Charge = algorithm.Charge{Counter: tallied.Name, Rule: tallied.Rule, Mode: algorithm.Peek, Cost: 2}
		if err := p.table.Decide(p.now, &look, new(limit.Verdict)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		p.wants = nil
		p.hear("b", &Acquire{Asks: []Ask{{Partition: partition, Attempt: 9, KnownBefore: test.knownBefore, Pull: true}}})
		answer := said[*AcquireReply](p, "b")[0].Answers[0]
		sent := map[string]int64{}
		for _, e := range answer.Chunk.Entries {
			sent[string(e.Name)] = e.Tallied
		}
		if _, full := sent["used"]; full != test.full || answer.OnlyTallied == full || sent["tallied"] != 2 {
			t.Errorf("%s: sent %v with OnlyTallied %t", name, sent, answer.OnlyTallied)
		}
	}
}

// reacquire stalls the node a, and returns what it then asks the nodes b and c about a partition.
func (p *peer) reacquire(partition int) (ofB, ofC Ask) {
	p.wants = nil
	p.Suspended(p.now)
	p.pass(50 * time.Millisecond)
	p.hear("b", &HeartbeatReply{At: said[*Heartbeat](p, "b")[0].At})
	return p.asked("b")[partition], p.asked("c")[partition]
}

func TestWhatAHolderSaysThatItKnows(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	partition := owned(t, "a", "b", "c")[0]
	first := p.asked("b")[partition]
	p.deny("c")
	for _, pulled := range []bool{false, true} {
		p.hear("b", &AcquireReply{Answers: []Answer{{Partition: partition, Attempt: first.Attempt, Status: Copied, Pulled: pulled}}})
	}
	p.want(owner.Holding, partition)

	ofB, ofC := p.reacquire(partition)
	if first.KnownBefore != 0 || ofB.KnownBefore != first.Attempt+1 || ofC.KnownBefore != firstAttempt {
		t.Errorf("asked b %+v, and after a stall b %+v and c %+v", first, ofB, ofC)
	}

	// The replica lacks what the disk brings, even if the round that has read it is given up.
	p.keep(partition, 0, onDisk(t, "late", 1))
	ofB, _ = p.reacquire(partition)
	if ofB.Attempt == 0 || ofB.KnownBefore != 0 {
		t.Errorf("asked b %+v after reading the disk", ofB)
	}
}

func TestASkippedMemberIsAskedForEverything(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	partition := owned(t, "a", "b", "c")[0]
	p.Learn(p.now, []Record{{ID: "c", Boot: 1, Seq: 1, State: Dead, Owner: true, Stopped: true}})
	for range 10 {
		p.pass(20 * time.Millisecond)
		p.deny("b")
	}
	p.want(owner.Holding, partition)

	p.Learn(p.now, []Record{{ID: "c", Boot: 1, Seq: 2, State: membership.Serving, Owner: true}})
	ofB, ofC := p.reacquire(partition)
	if ofB.KnownBefore == 0 || ofC.Attempt == 0 || ofC.KnownBefore != 0 {
		t.Errorf("asked b %+v, and c %+v", ofB, ofC)
	}
}
