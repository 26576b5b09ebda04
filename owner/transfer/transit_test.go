package transfer

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// An estimate above the true delay would make usage expire early.
func TestLawNoDelayIsOverestimated(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var clock peerClock
		now := int64(1000 * time.Hour)
		skew := rapid.Int64Range(-int64(time.Hour), int64(time.Hour)).Draw(t, "skew")
		for range 20 {
			gap := rapid.Int64Range(0, 5000*ms).Draw(t, "gap")
			delay := rapid.Int64Range(0, 2000*ms).Draw(t, "delay")
			now += gap
			skew -= gap / 1000 // the peer's clock is slow
			if got := clock.observe(now-delay+skew, now); got < 0 || got > delay {
				t.Fatalf("a delay of %d ns is estimated as %d ns", delay, got)
			}
		}
	})
}

func TestASuspendedClockIsSoonForgotten(t *testing.T) {
	for suspended, beats := range map[int64]int{500 * ms: 50, 60_000 * ms: 1} {
		var clock peerClock
		now := int64(time.Hour)
		delay := clock.observe(now, now)
		for range beats {
			now += heartbeatEvery
			delay = clock.observe(now-suspended, now)
		}
		if delay != 0 {
			t.Errorf("%d beats after %d ms of suspension, messages seem %d ms late", beats, suspended/ms, delay/ms)
		}
	}
}

func TestABatchThatWaitedInASocketExpiresOnTime(t *testing.T) {
	const skew = int64(time.Hour)
	holder := newPeer(t)
	r := rule(t, 5, limit.DurabilitySync)
	p, mine := settled(t)
	i := 0
	for i < len(mine) && mine[i] == i {
		i++
	}
	holder.use(i, "k", r)
	chunk := holder.export(i, 0)
	want := r.FreshAt(r.Receive(chunk.Entries[0].State, p.now))

	p.hear("b", &Heartbeat{At: p.now + skew})
	batch := &Replicate{Batches: []Batch{{Partition: i, Chunk: chunk}}, At: p.now + skew}
	p.now += 700 * ms
	p.hear("b", batch)
	got := r.FreshAt(r.Receive(p.export(i, 0).Entries[0].State, p.now))
	if got < want || got > want+mostDrift {
		t.Errorf("the replica expires %d ms after its counter", (got-want)/ms)
	}
}

// A node that pauses before its first message from a holder has no faster message to compare a batch with.
func TestAFirstBatchThatWaitedInASocketExpiresOnTime(t *testing.T) {
	const skew = int64(time.Hour)
	holder := newPeer(t)
	r := rule(t, 5, limit.DurabilitySync)
	p, mine := settled(t)
	i := 0
	for slices.Contains(mine, i) {
		i++
	}
	holder.use(i, "k", r)
	want := r.FreshAt(r.Receive(holder.export(i, 0).Entries[0].State, holder.now))
	batch := func() *Replicate {
		holder.Tick(p.now)
		return &Replicate{Batches: []Batch{{Partition: i, Chunk: holder.export(i, 0)}}, At: p.now + skew}
	}

	first := batch()
	p.now += batchAgain
	repeated := batch()
	p.now += 700 * ms
	p.hear("b", first)
	p.now += ms
	p.hear("b", repeated)
	if len(said[*ReplicateReply](p, "b")) > 0 {
		t.Error("a batch of unknown age is confirmed")
	}

	p.pass(20 * time.Millisecond)
	p.hear("b", batch())
	if len(said[*ReplicateReply](p, "b")) != 1 {
		t.Fatal("a batch that was sent after the pause is not confirmed")
	}
	got := r.FreshAt(r.Receive(p.export(i, 0).Entries[0].State, p.now))
	if got != want {
		t.Errorf("the replica expires %d ms after its counter", (got-want)/ms)
	}
}
