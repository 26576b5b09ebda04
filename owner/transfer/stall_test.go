package transfer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// chargeSync makes a charge whose reply waits for the replica. The reply is the counter's name.
func (p *peer) chargeSync(t *testing.T, partition int, name string) {
	t.Helper()
	id := p.use(partition, name, rule(t, 5, limit.DurabilitySync))
	if waits, _ := p.Charge(partition, id, 1, 0, name); !waits {
		t.Fatalf("the reply for %s does not wait", name)
	}
	p.Replicate(p.now)
	p.drain()
}

// confirmAll confirms everything that a node is sent, and returns the sorted names of the counters.
func (p *peer) confirmAll(id membership.NodeID) (names []string) {
	for batches := p.confirm(id); len(batches) > 0; batches = p.confirm(id) {
		for _, b := range batches {
			for _, e := range b.Chunk.Entries {
				names = append(names, string(e.Name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// passWith lets time pass while only one node answers. It returns the counters that the node has confirmed.
func (p *peer) passWith(d time.Duration, id membership.NodeID) (names []string) {
	for range d / (5 * time.Millisecond) {
		p.pass(5 * time.Millisecond)
		p.hear(id, &HeartbeatReply{At: p.now})
		names = append(names, p.confirmAll(id)...)
	}
	return names
}

func (p *peer) recipient(partition int) membership.NodeID {
	return p.parts[partition].replica.recipient
}

// drops reports whether the holder tells a node to drop its copy of a partition.
func (p *peer) drops(id membership.NodeID, partition int) bool {
	p.hear(id, &Offer{Replicas: []int{partition}, At: p.now})
	return len(said[*Drop](p, id)) > 0
}

// withOldCounter returns a holder whose standby has the counter "old", and the third node.
func withOldCounter(t *testing.T) (p *peer, partition int, standby, third membership.NodeID) {
	p, partition, standby = withSlowStandby(t, 0)
	p.chargeSync(t, partition, "old")
	p.confirmAll(standby)
	p.replied()
	if standby == "b" {
		return p, partition, "b", "c"
	}
	return p, partition, "c", "b"
}

func TestASubstituteConfirmsForASilentStandby(t *testing.T) {
	p, i, _, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.pass(time.Duration(silentAfter))
	if replied := p.replied(); len(replied) > 0 {
		t.Fatalf("%v went out before any node had the charge", replied)
	}
	p.confirmAll(third)
	if replied := p.replied(); !slices.Equal(replied, []Reply{"new"}) {
		t.Errorf("after the substitute's receipt, the replies are %v", replied)
	}
}

func TestAShortStallCopiesOnlyTheChangedCounters(t *testing.T) {
	for _, lasts := range []time.Duration{50 * time.Millisecond, 150 * time.Millisecond, time.Second} {
		p, i, standby, third := withOldCounter(t)
		p.chargeSync(t, i, "new")
		if got := p.passWith(lasts, third); !slices.Equal(got, []string{"new"}) {
			t.Errorf("%v: the substitute got %v", lasts, got)
		}
		said[*Replicate](p, standby) // these are lost
		p.hear(standby, &ReplicateReply{})
		if p.drops(third, i) {
			t.Errorf("%v: the substitute drops a charge that the standby lacks", lasts)
		}
		if got := p.confirmAll(standby); !slices.Equal(got, []string{"new"}) {
			t.Errorf("%v: the standby catches up with %v", lasts, got)
		}
		if !p.drops(third, i) || p.Unguarded() > 0 {
			t.Errorf("%v: the replica is still incomplete", lasts)
		}
	}
}

func TestACatchUpTakesSeveralParts(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	const counters = 2*batchMost + 1
	for k := range counters {
		p.chargeSync(t, i, fmt.Sprint(k))
	}
	p.passWith(50*time.Millisecond, third)
	said[*Replicate](p, standby)
	p.hear(standby, &ReplicateReply{})
	if got := p.confirmAll(standby); len(got) != counters {
		t.Errorf("the standby got %d of %d counters", len(got), counters)
	}
}

// The part in transit has an earlier state of the counter than the substitute.
func TestACounterThatIsMissedDuringItsCatchUpIsSentAgain(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.passWith(50*time.Millisecond, third)
	p.hear(standby, &ReplicateReply{})
	p.chargeSync(t, i, "new")
	p.passWith(50*time.Millisecond, third)
	said[*Replicate](p, standby)
	r := &p.parts[i].replica
	p.hear(standby, &ReplicateReply{[]Confirmation{{Partition: i, Stream: r.stream, Number: r.snapshot.part}}})
	if got := p.confirmAll(standby); !slices.Equal(got, []string{"new"}) {
		t.Errorf("the standby got %v", got)
	}
}

// The substitute's confirmation is still in transit, and will release the reply.
func TestASubstituteKeepsACopyThatItMayYetConfirm(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.pass(time.Duration(silentAfter))
	p.hear(standby, &ReplicateReply{})
	if p.drops(third, i) {
		t.Error("the substitute is told to drop its copy")
	}
}

func TestALongStallMovesTheReplicaUntilItEnds(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	got := p.passWith(1400*time.Millisecond, third)
	if part := p.Partition(i); part.Standby != third || !part.Seeded || !slices.Contains(got, "old") {
		t.Fatalf("the partition is %+v, and %s has %v", part, third, got)
	}
	p.converse(time.Second, standby, third)
	if part := p.Partition(i); part.Standby != standby || !part.Seeded {
		t.Errorf("after the stall, the partition is %+v", part)
	}
}

func TestRepliesKeepWaitingWhenTheStandbyChanges(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.Refused(p.now, standby)
	p.drain()
	if replied := p.replied(); len(replied) > 0 {
		t.Fatalf("%v went out without a replica", replied)
	}
	p.confirmAll(third)
	if replied := p.replied(); !slices.Equal(replied, []Reply{"new"}) {
		t.Errorf("the replies are %v", replied)
	}
}

func TestRepliesKeepWaitingBehindTheFence(t *testing.T) {
	p, i, _, _ := withOldCounter(t)
	p.showZones(zones{"a": "", "b": "", "c": ""}) // gossip still shows the peers
	p.chargeSync(t, i, "new")
	p.pass(14 * time.Second)
	p.want(owner.Released, i)
	if replied := p.replied(); len(replied) > 0 {
		t.Errorf("%v went out although no peer has answered", replied)
	}
}

// passUnconfirmed lets time pass while a standby answers heartbeats and probes, but loses all batches.
func (p *peer) passUnconfirmed(d time.Duration, standby, third membership.NodeID) {
	for range d / (5 * time.Millisecond) {
		p.passWith(5*time.Millisecond, third)
		p.hear(standby, &HeartbeatReply{At: p.now})
		if slices.ContainsFunc(said[*Replicate](p, standby), func(m *Replicate) bool { return len(m.Batches) == 0 }) {
			p.hear(standby, &ReplicateReply{})
		}
	}
}

func TestAStandbyThatLosesBatchesIsReplacedOnlyIfThatContinues(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.passUnconfirmed(600*time.Millisecond, standby, third)
	if p.recipient(i) != standby || len(p.replied()) != 1 {
		t.Error("the standby gets no second chance, or the reply still waits")
	}
	p.passUnconfirmed(2*time.Second, standby, third)
	if part := p.Partition(i); part.Standby != third || !part.Seeded {
		t.Errorf("the partition is %+v", part)
	}
}

func TestBatchesAreRepeatedIfThereIsNoSubstitute(t *testing.T) {
	p, mine := settled(t)
	p.chargeSync(t, mine[0], "new")
	p.passUnconfirmed(1200*time.Millisecond, "b", "gateway")
	p.passWith(time.Duration(heartbeatEvery+batchAgain), "b")
	if replied := p.replied(); len(replied) != 1 {
		t.Errorf("the replies are %v", replied)
	}
}

func TestNoReplicaMovesWhenAllCandidatesStallTogether(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	p.passWith(1800*time.Millisecond, "gateway")
	if got := p.passWith(100*time.Millisecond, third); slices.Contains(got, "old") || p.Partition(i).Standby != standby {
		t.Errorf("the first node to resume got %v", got)
	}
}

func TestEndlessRefusalsDoNotPileUpReplies(t *testing.T) {
	p, mine := settled(t)
	p.chargeSync(t, mine[0], "new")
	began := p.now
	for len(p.replied()) == 0 && p.now-began < int64(time.Minute) {
		p.passWith(5*time.Millisecond, "gateway")
		for _, m := range said[*Replicate](p, "b") {
			b := m.Batches[0]
			p.hear("b", &ReplicateReply{[]Confirmation{{Partition: b.Partition, Stream: b.Stream, Number: b.Number, Refused: true}}})
		}
	}
	if waited := time.Duration(p.now - began).Round(time.Second); waited != 10*time.Second || p.Unguarded() != 1 {
		t.Errorf("the reply waited for %v, and %d partitions are unguarded", waited, p.Unguarded())
	}
}
