package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// largePartitions says that every partition fills a chunk, so that their snapshots have to take turns.
type largePartitions struct{ *owner.Table }

func (largePartitions) Size(int) (counters, names int) { return 100, 0 }

// waitingPeer is node a, which postpones all its takeovers because x and y are silent. The other members have answered
// with the status that is given for them.
func waitingPeer(t *testing.T, answers map[membership.NodeID]Status) *peer {
	p := newPeer(t)
	self := record("a", membership.Joining)
	p.Core = New(Config{Self: self, Partitions: partitions, Ring: ringOf, Store: largePartitions{p.table}, Chunk: 100, SplitWait: MaxSplitWait}, p.now)
	records := []Record{record("x", Dead), record("y", Dead)}
	for id := range answers {
		records = append(records, record(id, membership.Serving))
	}
	p.Learn(p.now, records)
	p.Become(p.now, membership.Serving)
	p.pass(time.Duration(2 * deadGrace))
	for range 2 * partitions {
		for id, status := range answers {
			reply := &AcquireReply{}
			for _, ask := range p.asked(id) {
				answer := Answer{Partition: ask.Partition, Attempt: ask.Attempt, Status: status, Pulled: ask.Pull}
				if status == Held {
					answer.Release, answer.Doubt = 1, true
				}
				reply.Answers = append(reply.Answers, answer)
			}
			p.hear(id, reply)
		}
	}
	if waiting := p.Waiting().Partitions; waiting == 0 || waiting != len(p.rounds) {
		t.Fatalf("%d of %d rounds are postponed", waiting, len(p.rounds))
	}
	return p
}

func TestAQueuedBackupIsNotMarkedComplete(t *testing.T) {
	p := waitingPeer(t, map[membership.NodeID]Status{"b": Copied})
	if len(p.waiting) == 0 {
		t.Fatal("no snapshot is queued")
	}
	p.Learn(p.now, []Record{record("c", membership.Joining)}) // the rounds start over
	for range partitions {
		reply := &ReplicateReply{}
		for _, m := range said[*Replicate](p, "b") {
			for _, b := range m.Batches {
				if b.Completes {
					t.Errorf("the backup of partition %d is marked complete", b.Partition)
				}
				reply.Confirmations = append(reply.Confirmations, Confirmation{Partition: b.Partition, Stream: b.Stream, Number: b.Number})
			}
		}
		p.hear("b", reply)
	}
	if len(p.waiting) > 0 {
		t.Errorf("the backups of %v have not been sent", p.waiting)
	}
}

func TestABackupAvoidsTheNodeThatReleasedThePartition(t *testing.T) {
	for _, c := range []struct {
		answers map[membership.NodeID]Status
		want    membership.NodeID
	}{
		{map[membership.NodeID]Status{"b": Held, "c": Denied}, "c"},
		{map[membership.NodeID]Status{"b": Denied, "c": Held}, "b"},
		{map[membership.NodeID]Status{"b": Held}, ""},
	} {
		p := waitingPeer(t, c.answers)
		for _, i := range p.rounds {
			if got := p.parts[i].replica.to; got != c.want {
				t.Errorf("after the answers %v, the backup of partition %d goes to %q", c.answers, i, got)
			}
		}
	}
}
