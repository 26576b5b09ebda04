package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// fallbackAt returns the fallback file of a process that starts after the given time.
func fallbackAt(dir string, elapsed time.Duration) *fallbackFile {
	now := func() int64 { return start + int64(elapsed) }
	table := owner.NewTable(owner.Config{Partitions: 1, Now: now, NoCopies: true})
	table.SetPhase(0, owner.Holding)
	return &fallbackFile{
		path: filepath.Join(dir, "fallback"), table: table, seed: owner.NewSharedSeed(seed),
		now: now, wall: now, resetSince: table.ResetSince,
	}
}

// takeEach makes one request for each of the keys, at a limit of one per hour, and returns how many are allowed.
func takeEach(t *testing.T, f *fallbackFile, alg limit.Algorithm, keys int) (allowed int) {
	t.Helper()
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: 1, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for i := range keys {
		name := fmt.Appendf(nil, "key-%d", i)
		call := owner.Call{ID: seed.ID(name), Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1}}
		var v limit.Verdict
		if err := f.table.Decide(f.now(), &call, &v); err != nil {
			t.Fatal(err)
		}
		if v.Allowed {
			allowed++
		}
	}
	return allowed
}

func TestFallbackCountersSurviveUntilTheyExpire(t *testing.T) {
	const keys = 3 * exportChunk
	for _, algorithm := range []limit.Algorithm{limit.TokenBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter} {
		for downtime, want := range map[time.Duration]int{-time.Minute: 0, time.Minute: 0, 3 * time.Hour: keys} {
			dir := t.TempDir()
			before := fallbackAt(dir, 0)
			takeEach(t, before, algorithm, keys)
			if err := before.save(head{}); err != nil {
				t.Fatal(err)
			}
			after := fallbackAt(dir, downtime)
			if err := after.restore(nil); err != nil {
				t.Fatal(err)
			}
			if got := takeEach(t, after, algorithm, keys); got != want {
				t.Errorf("%v after %v: allowed %d, want %d", algorithm, downtime, got, want)
			}
		}
	}
}

func startWithFallback(t *testing.T, dir, cluster string) *node {
	n := newNode(t, dir, start)
	n.clusters = []string{cluster}
	n.disk.cfg.Fallback = fallbackAt(dir, 0).table
	n.disk.Load(t.Context())
	return n
}

func mustFinish(t *testing.T, n *node) {
	t.Helper()
	if err := n.disk.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestASuccessorGetsTheFallbackCountersWithTheLock(t *testing.T) {
	for cluster, want := range map[string]int{"ours": 0, "theirs": 1} {
		dir := t.TempDir()
		first := startWithFallback(t, dir, "ours")
		successor := startWithFallback(t, dir, cluster)
		takeEach(t, first.disk.fallbackFile(), limit.TokenBucket, 1)
		mustFinish(t, first)
		successor.step()
		if got := takeEach(t, successor.disk.fallbackFile(), limit.TokenBucket, 1); got != want {
			t.Errorf("a successor in the cluster %q allowed %d, want %d", cluster, got, want)
		}
		successor.kill()
	}
}

func TestALateReadDoesNotUndoAReset(t *testing.T) {
	dir := t.TempDir()
	first := startWithFallback(t, dir, "ours")
	successor := startWithFallback(t, dir, "ours")
	defer successor.kill()
	takeEach(t, first.disk.fallbackFile(), limit.TokenBucket, 3)
	mustFinish(t, first)
	successor.table.NoteReset(successor.now, seed.ID([]byte("key-1")))
	successor.step()
	if got := takeEach(t, successor.disk.fallbackFile(), limit.TokenBucket, 3); got != 1 {
		t.Errorf("allowed %d keys, want only the key that was reset", got)
	}
}

// Each counter is reset just after the reader has found that it was not reset.
func TestAReadDoesNotUndoAConcurrentReset(t *testing.T) {
	const keys = 2 * exportChunk
	dir := t.TempDir()
	before := fallbackAt(dir, 0)
	takeEach(t, before, limit.TokenBucket, keys)
	if err := before.save(head{}); err != nil {
		t.Fatal(err)
	}

	after := fallbackAt(dir, 0)
	var resets sync.WaitGroup
	after.resetSince = func(id owner.ID, _ int64) bool {
		resets.Go(func() {
			refundAll := algorithm.Charge{Rule: before.table.RuleOf(0, id), Mode: algorithm.Refund, Cost: limit.MaxCost}
			if err := after.table.Decide(after.now(), &owner.Call{ID: id, Charge: refundAll}, new(limit.Verdict)); err != nil {
				t.Error(err)
			}
		})
		runtime.Gosched()
		return false
	}
	if err := after.restore(nil); err != nil {
		t.Error(err)
	}
	resets.Wait()
	if got := takeEach(t, after, limit.TokenBucket, keys); got != keys {
		t.Errorf("allowed %d keys after their reset, want %d", got, keys)
	}
}

func TestALockThatComesAtTheStopSavesTheCountersOfBothProcesses(t *testing.T) {
	for _, keys := range []struct{ first, second int }{{2, 1}, {1, 2}} {
		dir := t.TempDir()
		first := startWithFallback(t, dir, "ours")
		second := startWithFallback(t, dir, "ours")
		takeEach(t, first.disk.fallbackFile(), limit.TokenBucket, keys.first)
		takeEach(t, second.disk.fallbackFile(), limit.TokenBucket, keys.second)
		mustFinish(t, first)
		mustFinish(t, second)
		third := startWithFallback(t, dir, "ours")
		if got := takeEach(t, third.disk.fallbackFile(), limit.TokenBucket, 2); got != 0 {
			t.Errorf("%+v: allowed %d keys, want 0", keys, got)
		}
		third.kill()
	}
}

func TestAStopWithoutTheLockWarnsOfLostFallbackCounters(t *testing.T) {
	dir := t.TempDir()
	first := startWithFallback(t, dir, "ours")
	defer first.kill()
	for keys := range 2 {
		second := startWithFallback(t, dir, "ours")
		takeEach(t, second.disk.fallbackFile(), limit.TokenBucket, keys)
		mustFinish(t, second)
		warned := second.log.has("cannot write the fallback counters")
		if warned != (keys > 0) {
			t.Errorf("with %d counters, the log is:\n%s", keys, second.log.text)
		}
	}
}

func TestADamagedFallbackFileIsReportedOnce(t *testing.T) {
	f := fallbackAt(t.TempDir(), 0)
	takeEach(t, f, limit.TokenBucket, 1)
	content := append(head{}.encode(), encodePartition(f.table, 0, f.now(), f.wall())...)
	content[len(content)-1]++
	for _, damaged := range [][]byte{nil, []byte("text\n"), content, content[:len(content)-1]} {
		if err := os.WriteFile(f.path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.restore(nil); err == nil {
			t.Errorf("%q: no error", damaged)
		}
		if err := f.restore(nil); err != nil {
			t.Errorf("%q, second start: %v", damaged, err)
		}
	}
}
