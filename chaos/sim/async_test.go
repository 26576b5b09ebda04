package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// earlyFlushFor is how long an async charge waits for its flush at most.
const earlyFlushFor = 200 * ms

// Among stalls and lost messages, a holder can be without a working replica until its fence closes.
func TestAsyncAmongMixedFaults(t *testing.T) {
	each(t, max(1, *seeds/10), func(seed uint64) Config {
		cfg := mixedWithStalls(seed)
		cfg.AsyncLag = earlyFlushFor + transfer.FenceAfter
		return cfg
	})
}

// busyAsyncKeys returns a calm cluster in which a few async keys are charged all the time, and never used up.
func busyAsyncKeys() *world {
	const transit = 5 * ms // from the decision to the ledger, and on to the replica
	w := newWorld(Config{Seed: 1, Nodes: 3, Partitions: 7, Keys: 6, Calm: true, AsyncLag: earlyFlushFor + transit})
	w.makeKeys()
	for _, k := range w.keys {
		k.old = mustRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 10_000, Window: time.Hour, Durability: limit.DurabilityAsync})
		k.slack, k.charged = algorithm.Slack(k.old.Spec), newHistory(k.old)
	}
	w.found()
	w.every(1*ms, w.someone)
	return w
}

func TestACrashLosesOnlyTheLatestAsyncCharges(t *testing.T) {
	t.Parallel()
	lost := int64(0)
	for at := int64(0); at < earlyFlushFor; at += 33 * ms {
		w := busyAsyncKeys()
		w.runUntil(w.now + 400*ms + at)
		w.closed = true
		for _, k := range w.keys {
			k.slack = w.unreplicated(k)
		}
		w.holder(w.keys[0].partition).stop()
		for _, n := range w.upNodes() {
			w.ask(n, w.keys[0]) // it finds the connection refused
		}
		w.runUntil(w.now + 500*ms)
		w.requireConfirmedCharges()
		if len(w.broken) > 0 {
			t.Fatalf("a crash at %v: %v", time.Duration(at), w.broken)
		}
		k := w.keys[0]
		lost += int64(len(k.admitted)) - (k.old.Limit - w.holder(k.partition).remaining(k))
	}
	if lost <= 0 {
		t.Error("no crash lost anything, so the replies have waited")
	}
}

func TestAsyncChargesLeaveOnlyWithTheFlush(t *testing.T) {
	t.Parallel()
	w := busyAsyncKeys()
	w.runUntil(w.now + 400*ms)
	sent := map[int]int{} // batches, by partition
	// A flush with many checks takes several messages, which leave at the same time.
	times := map[link][]int64{}
	w.spy = func(from, to *node, m transfer.Message) {
		if m, ok := m.(*transfer.Replicate); ok {
			times[link{from, to}] = append(times[link{from, to}], m.At)
			for _, b := range m.Batches {
				sent[b.Partition]++
			}
		}
	}
	const flushes = 5
	w.runUntil(w.now + flushes*earlyFlushFor)
	for _, n := range sent {
		if n > flushes {
			t.Errorf("a partition had %d batches in the time of %d flushes", n, flushes)
		}
	}
	for _, at := range times {
		if n := len(slices.Compact(at)); n > flushes {
			t.Errorf("a node sent a peer messages %d times in the time of %d flushes", n, flushes)
		}
	}
	if len(sent) == 0 {
		t.Error("nothing was replicated")
	}
}
