package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// intactSpy is a Store that notes since when its counters are intact.
type intactSpy struct {
	*owner.Table
	since map[int]int64
}

func (s intactSpy) SetIntactSince(p int, since int64) { s.since[p] = since }

func (p *peer) spyOnIntact() map[int]int64 {
	spy := intactSpy{p.table, map[int]int64{}}
	p.cfg.Store = spy
	return spy.since
}

// answerRound gives the answers of the other nodes to a round: first to its question, and then to its pulls.
func (p *peer) answerRound(partition int, answers map[membership.NodeID]Answer) {
	for _, pulled := range []bool{false, true, true} { // a holder is pulled after the replicas
		for id, answer := range answers {
			if r := p.parts[partition].round; r != nil {
				answer.Partition, answer.Attempt, answer.Pulled = partition, r.attempt, pulled
				p.hear(id, &AcquireReply{Answers: []Answer{answer}})
			}
		}
	}
	p.want(owner.Holding, partition)
}

func TestSinceWhenAcquiredCountersAreIntact(t *testing.T) {
	const minute = int64(time.Minute)
	release := Answer{Status: Held, Release: 7, IntactFor: minute}
	for name, test := range map[string]struct {
		b, c Answer
		want int64
	}{
		"a handoff":                  {release, Answer{Status: Denied}, minute},
		"a handoff beside a replica": {release, Answer{Status: Copied}, minute},
		"a holder that is not sure":  {Answer{Status: Held, Release: 7}, Answer{Status: Copied}, 0},
		"only a replica":             {Answer{Status: Denied}, Answer{Status: Copied, IntactFor: minute}, 0},
		"two holders":                {release, release, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
			since := p.spyOnIntact()
			i := owned(t, "a", "b", "c")[0]
			p.answerRound(i, map[membership.NodeID]Answer{"b": test.b, "c": test.c})
			if got := p.now - since[i]; got != test.want {
				t.Errorf("intact for %v, want %v", time.Duration(got), time.Duration(test.want))
			}
		})
	}
}

func TestCountersStayIntactInAStallWithoutATakeover(t *testing.T) {
	stall := func(d time.Duration) func(*peer) {
		return func(p *peer) {
			p.now += int64(d)
			p.Tick(p.now)
		}
	}
	suspend := func(p *peer) {
		p.now += ms
		p.Suspended(p.now)
	}
	for name, test := range map[string]struct {
		stall  func(*peer)
		b      Answer
		intact bool
	}{
		"too short for a takeover":     {stall(1900 * time.Millisecond), Answer{Status: Copied}, true},
		"long enough for a takeover":   {stall(2100 * time.Millisecond), Answer{Status: Copied}, false},
		"of an unknown length":         {suspend, Answer{Status: Copied}, false},
		"another node has decided too": {stall(1500 * time.Millisecond), Answer{Status: Held, Release: 7, IntactFor: ms}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPeer(t, record("b", membership.Serving))
			since := p.spyOnIntact()
			p.deny("b")
			i, want := owned(t, "a", "b")[0], p.now
			test.stall(p)
			p.hear("b", &HeartbeatReply{At: p.now})
			p.answerRound(i, map[membership.NodeID]Answer{"b": test.b})
			if !test.intact {
				want = p.now
			}
			if since[i] != want {
				t.Errorf("intact for %v, want %v", time.Duration(p.now-since[i]), time.Duration(p.now-want))
			}
		})
	}
}

func TestAReleaseIsIntactUnlessAnotherRecipientMayHaveDecided(t *testing.T) {
	p, i := holder(t)
	p.now += 100 * ms
	if got := p.ask("c", i, true).IntactFor; got != 100*ms {
		t.Errorf("the first recipient is told %v", time.Duration(got))
	}
	reborn := record("c", membership.Serving)
	reborn.Boot = 2
	p.Receive(p.now, "c", 2, &Acquire{Records: []Record{reborn}, Asks: []Ask{{Partition: i, Attempt: 1, Pull: true}}})
	p.drain()
	if answer := said[*AcquireReply](p, "c")[0].Answers[0]; answer.Status != Held || answer.IntactFor != 0 {
		t.Errorf("the second recipient is told %+v", answer)
	}
}

// A copy that has a check's charge without its id would deny that check.
func TestCheckIDsComeWithEveryCopy(t *testing.T) {
	const id = owner.CheckID(42)
	t.Run("to the next owner", func(t *testing.T) {
		p, i := holder(t)
		p.table.ImportChecks(i, []owner.CheckID{id})
		if got := p.ask("c", i, true).Chunk.Checks; !slices.Contains(got, id) {
			t.Errorf("the release has the ids %v", got)
		}
	})
	t.Run("to the next replica", func(t *testing.T) {
		p := newPeer(t, record("b", membership.Serving))
		i := owned(t, "a", "b")[0]
		p.answerRound(i, map[membership.NodeID]Answer{"b": {Status: Held, Release: 7, Chunk: Chunk{Checks: []owner.CheckID{id}}}})
		hasID := func(b Batch) bool { return b.Partition == i && b.Completes && slices.Contains(b.Chunk.Checks, id) }
		if snapshots := p.confirm("b"); !slices.ContainsFunc(snapshots, hasID) {
			t.Errorf("no snapshot has the id: %+v", snapshots)
		}
	})
}
