package disk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// handOff drops the partition of a counter, as the driver does when another node has taken it over.
func (n *node) handOff(name string) {
	p := n.where(name).partition
	n.disk.HandedOff(p)
	n.table.SetPhase(p, owner.None)
}

// expectAfterRestart starts another process on the data directory, and looks at what is left of a counter.
func (n *node) expectAfterRestart(name string, r *algorithm.Rule, want int64) {
	n.t.Helper()
	next := n.restarted(0)
	defer next.kill()
	if got := next.left(name, r); got != want {
		n.t.Errorf("%d left of %s; want %d", got, name, want)
	}
}

func TestRoundWritesWhatWasHandedOff(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 10*year)
	full := true
	n := newNode(t, t.TempDir(), start)
	n.use(&disks{fails: func(what string) bool { return full && what == "write" }})
	n.disk.Load(t.Context())
	n.charge("a", long, 10)
	n.handOff("a")
	n.step()
	if err := n.disk.Flush(t.Context()); err == nil {
		t.Error("Flush succeeds on a full disk")
	}
	full = false
	n.step()
	n.kill()
	n.expectAfterRestart("a", long, 90)
}

func TestStoppingNodeWritesBriefCountersThatWereHandedOff(t *testing.T) {
	brief := rule(t, limit.SlidingWindowLog, 100, time.Minute)
	n := started(t, t.TempDir(), start)
	n.disk.PrepareStop(t.Context())
	n.charge("a", brief, 10)
	n.handOff("a")
	if err := n.disk.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.expectAfterRestart("a", brief, 90)
}

// The partition leaves between the decision and the write for which the answer waits.
func TestAnswerWaitsForACounterThatWasHandedOff(t *testing.T) {
	durable, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 100, Window: 1000 * time.Hour, Durability: limit.DurabilityDisk})
	if err != nil {
		t.Fatal(err)
	}
	for name, duringRound := range map[string]bool{"between rounds": false, "during a round": true} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				media := &disks{}
				n, end := running(t, media)
				n.charge("a", durable, 10)
				if duringRound { // it has copied the counter, and crashes before it syncs
					n.disk.checkpoint.busy.Store(true)
					n.disk.export(n.where("a").partition, owner.Changes{}, func(*owner.Entry) {})
				}
				n.handOff("a")
				done := n.synced("a")
				synctest.Wait()
				if done.Load() != 1 {
					t.Errorf("done was called %d times", done.Load())
				}
				media.crash(func(int64) int64 { return 0 })
				end()
				n.expectAfterRestart("a", durable, 90)
			})
		})
	}
}

// A pass that lacks a partition must not replace the older files before the new owner has had time to write it.
func TestOldFilesOutliveAHandoff(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 10*year)
	for rounds, want := range map[int]int64{handOver: 90, handOver + 1: 100} {
		n := started(t, t.TempDir(), start)
		n.charge("a", long, 10)
		n.step()
		n.handOff("a")
		n.disk.pass.changed = 1 // so many counters change that a pass takes one checkpoint
		for range rounds {
			n.step()
		}
		n.kill()
		n.expectAfterRestart("a", long, want)
	}
}
