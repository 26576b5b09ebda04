package disk

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestAdoptedCountersSurviveACrashAfterAnyRound(t *testing.T) {
	daily := rule(t, limit.FixedWindow, 100, 24*time.Hour)
	for rounds := range 3 {
		removed := started(t, t.TempDir(), start)
		removed.charge("alice", daily, 30)
		removed.step()
		heir := started(t, t.TempDir(), start)
		heir.charge("bob", daily, 20)
		heir.step()
		if heir.disk.Adopt(t.Context(), removed.dir) == nil {
			t.Fatal("adopted the counters of a running node")
		}
		removed.kill()

		if err := heir.disk.Adopt(t.Context(), removed.dir); err != nil {
			t.Fatal(err)
		}
		if HasCounters(removed.dir) || heir.left("alice", daily) != 70 {
			t.Fatalf("alice has %d left", heir.left("alice", daily))
		}
		for range rounds {
			heir.step()
		}
		heir.kill()
		next := heir.restarted(time.Second)
		if alice, bob := next.left("alice", daily), next.left("bob", daily); alice != 70 || bob != 80 {
			t.Errorf("after %d rounds, alice has %d left and bob %d", rounds, alice, bob)
		}
		next.kill()
	}
}

func TestTheCountersOfAnotherClusterAreNotAdopted(t *testing.T) {
	daily := rule(t, limit.FixedWindow, 100, 24*time.Hour)
	stranger := started(t, t.TempDir(), start)
	stranger.clusters = []string{"theirs"}
	stranger.charge("alice", daily, 30)
	stranger.step()
	stranger.kill()
	n := started(t, t.TempDir(), start)
	defer n.kill()
	n.clusters = []string{"ours"}
	if err := n.disk.Adopt(t.Context(), stranger.dir); err != nil {
		t.Fatal(err)
	}
	if left := n.left("alice", daily); left != 100 || HasCounters(stranger.dir) {
		t.Errorf("alice has %d left", left)
	}
}

func TestFilesThatAStoppingNodeHasReadAreKept(t *testing.T) {
	daily := rule(t, limit.FixedWindow, 100, 24*time.Hour)
	old := started(t, t.TempDir(), start)
	old.charge("alice", daily, 30)
	old.step()
	old.kill()
	stopping := newNode(t, old.dir, start)
	stopping.disk.cfg.Keep = func(int, int64, []owner.Entry) {} // its table takes nothing any more
	stopping.disk.PrepareStop(t.Context())
	stopping.disk.Load(t.Context())
	if err := stopping.disk.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
	next := stopping.restarted(time.Second)
	defer next.kill()
	if left := next.left("alice", daily); left != 70 {
		t.Errorf("alice has %d left", left)
	}
}
