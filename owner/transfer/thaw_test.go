package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// afterReset is a counter that was reset and then charged once.
func afterReset(t *testing.T) owner.Entry {
	e := onDisk(t, "k", 1)
	e.Mark = algorithm.Mark{}.AddReset(0, 200, int64(time.Hour))
	return e
}

func TestAResetLowersAReleaseThatMayBeOutdated(t *testing.T) {
	for name, tt := range map[string]struct {
		doubt, taken bool
		want         int64
	}{
		"a handoff":       {want: 90},
		"a frozen holder": {doubt: true, want: 1},
		"a lost Ack":      {taken: true, want: 1},
	} {
		p := newPeer(t, record("b", membership.Serving))
		i := owned(t, "a", "b")[0]
		p.keep(i, 0, afterReset(t))
		if tt.taken {
			p.parts[i].remember("b", Release{i, 1, 7})
		}
		answer := Answer{Partition: i, Attempt: p.asked("b")[i].Attempt, Status: Held, Doubt: tt.doubt}
		p.hear("b", &AcquireReply{Answers: []Answer{answer}})
		answer.Pulled, answer.Release = true, 7
		answer.Chunk.Entries = []owner.Entry{onDisk(t, "k", 90)}
		p.hear("b", &AcquireReply{Answers: []Answer{answer}})
		p.want(owner.Holding, i)
		if got := p.charges(i, "k"); got != tt.want {
			t.Errorf("%s: %d charges, want %d", name, got, tt.want)
		}
	}
}

func TestANodeThatMayHaveBeenSkippedOffersItsReplicas(t *testing.T) {
	refute := func(p *peer) {
		dead := p.Self()
		dead.State = Dead
		p.Learn(p.now, []Record{dead})
	}
	refuteAfterRestart := func(p *peer) {
		refute(p)
		restarted := record("b", membership.Serving)
		restarted.Boot++
		p.Learn(p.now, []Record{restarted})
	}
	thaw := func(p *peer) {
		p.Suspended(p.now)
		p.pass(time.Millisecond)
		p.hear("b", &HeartbeatReply{At: p.now})
	}
	for name, tt := range map[string]struct {
		event   func(*peer)
		counter owner.Entry
		sender  membership.NodeID // of the replica; its owner is b
		want    bool
	}{
		"declared dead":           {refute, onDisk(t, "k", 1), "c", true},
		"the owner sent it":       {refute, afterReset(t), "b", false},
		"the owner has restarted": {refuteAfterRestart, afterReset(t), "b", true},
		"frozen with a mark":      {thaw, afterReset(t), "c", true},
		"frozen without a mark":   {thaw, onDisk(t, "k", 1), "c", false},
	} {
		p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
		i := p.theirs("b")
		batch := Batch{Partition: i, Stream: 1, Number: 1, Chunk: Chunk{Entries: []owner.Entry{tt.counter}}}
		p.hear(tt.sender, &Replicate{Batches: []Batch{batch}})
		p.pass(250 * time.Millisecond)
		tt.event(p)
		p.pass(250 * time.Millisecond)
		if got := slices.Contains(p.disks("b"), i); got != tt.want {
			t.Errorf("%s: offered: %t, want %t", name, got, tt.want)
		}
	}
}
