package sim

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestFullSlackAmongMixedFaults(t *testing.T) {
	each(t, max(1, *seeds/10), func(seed uint64) Config {
		cfg := mixedWithStalls(seed)
		cfg.FullSlack = true
		return cfg
	})
}

// No charge expires during these runs, so the new holder's count shows exactly what the crash has lost.
func TestACrashLosesAtMostFiveSecondsOfALimit(t *testing.T) {
	t.Parallel()
	const fiveSeconds = 10
	most := int64(0)
	for at := int64(0); at < flushFor; at += 110 * ms {
		w := newWorld(Config{Seed: 1, Nodes: 3, Partitions: 7, Keys: 6, Calm: true})
		w.makeKeys()
		for _, k := range w.keys {
			k.old = mustRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 120, Window: time.Minute})
			k.slack, k.charged = algorithm.Slack(k.old.Spec), newHistory(k.old)
		}
		w.found()
		w.every(15*ms, w.someone)
		w.runUntil(w.now + 400*ms + at)
		w.closed = true
		k := w.keys[0]
		w.holder(k.partition).stop()
		for _, n := range w.upNodes() {
			w.ask(n, k) // it finds the connection refused
		}
		w.runUntil(w.now + 500*ms)
		w.requireConfirmedCharges()
		if len(w.broken) > 0 {
			t.Fatalf("a crash at %v: %v", time.Duration(at), w.broken)
		}
		counted := k.old.Limit - w.holder(k.partition).remaining(k)
		most = max(most, int64(len(k.admitted))-counted)
	}
	if most <= 1 || most > fiveSeconds {
		t.Errorf("a crash lost at most %d charges; want more than 1%% of the limit, and at most %d", most, fiveSeconds)
	}
}
