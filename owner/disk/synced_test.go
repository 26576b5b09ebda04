package disk

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// running is a node whose Disk runs. end waits for its goroutines.
func running(t *testing.T, media *disks) (n *node, end func()) {
	n = newNode(t, t.TempDir(), start)
	n.use(media)
	n.disk.Load(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		n.disk.Run(ctx)
		close(ended)
	}()
	<-n.disk.Started()
	return n, func() {
		cancel()
		<-ended
	}
}

// synced asks for a counter to be written, and returns whether that is done.
func (n *node) synced(name string) *atomic.Int32 {
	done := new(atomic.Int32)
	at := n.where(name)
	n.disk.Synced(at.partition, at.id, func() { done.Add(1) })
	return done
}

func (n *node) where(name string) written {
	id := seed.ID([]byte(name))
	return written{partitionOf(id.Hi), id}
}

// Whoever waits for a counter is told when it outlives a crash.
func TestSynced(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
		media := &disks{}
		n, end := running(t, media)
		var all []*atomic.Int32
		for i := range 100 {
			n.charge(fmt.Sprint(i%50), long, 10)
			all = append(all, n.synced(fmt.Sprint(i%50)))
		}
		synctest.Wait()
		for i, done := range all {
			if done.Load() != 1 {
				t.Fatalf("%d: done was called %d times", i, done.Load())
			}
		}
		media.crash(func(int64) int64 { return 0 })
		end()
		n = n.restarted(0)
		for i := range 50 {
			if got := n.left(fmt.Sprint(i), long); got != 80 {
				t.Errorf("%d: %d left; want 80", i, got)
			}
		}
		n.kill()
	})
}

// A disk that does not answer holds nobody up for longer than 400 ms, and later ones not at
// all, until a checkpoint has succeeded.
func TestSyncedOnASlowDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
		hang := atomic.Bool{}
		release := make(chan struct{})
		n, end := running(t, &disks{fails: func(what string) bool {
			if what == "sync" && hang.Load() {
				<-release
			}
			return false
		}})
		n.charge("a", long, 10)
		hang.Store(true)
		first := n.synced("a")
		time.Sleep(100 * time.Millisecond)
		second := n.synced("a")
		time.Sleep(mostWait - 101*time.Millisecond)
		synctest.Wait()
		if first.Load() != 0 || second.Load() != 0 || n.isFailing() {
			t.Error("nobody has waited for the disk")
		}
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if first.Load() != 1 || second.Load() != 1 || !n.isFailing() {
			t.Errorf("%d and %d answers after 400 ms, failing: %v", first.Load(), second.Load(), n.isFailing())
		}
		if n.synced("a").Load() != 1 {
			t.Error("it waits for a disk that was given up")
		}
		hang.Store(false)
		close(release)
		time.Sleep(every)
		synctest.Wait()
		third := n.synced("a")
		synctest.Wait()
		if n.isFailing() || third.Load() != 1 || first.Load() != 1 {
			t.Errorf("failing: %v, done: %d", n.isFailing(), third.Load())
		}
		end()
	})
}

// While a write that was given up still hangs, checkpoints that succeed have nobody wait behind it.
func TestSyncedBehindAHangingWrite(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
		hang, release := atomic.Bool{}, make(chan struct{})
		n, end := running(t, &disks{})
		n.disk.syncer.log.create = (&disks{fails: func(string) bool {
			if hang.Load() {
				<-release
			}
			return false
		}}).create
		answer := func() {
			hang.Store(false)
			release <- struct{}{}
			synctest.Wait()
		}
		hang.Store(true)
		n.charge("a", long, 10)
		n.synced("a")
		time.Sleep(2 * every)
		synctest.Wait()
		if n.synced("a").Load() != 1 || n.isFailing() {
			t.Errorf("it waits, or no round has succeeded: failing: %v", n.isFailing())
		}
		answer()
		time.Sleep(every)
		synctest.Wait()
		hang.Store(true)
		again := n.synced("a")
		synctest.Wait()
		if again.Load() != 0 {
			t.Error("nobody waits for a disk that works again")
		}
		if answer(); again.Load() != 1 {
			t.Error("nobody is told that the counter is on disk")
		}
		end()
	})
}

// An end of the node does not wait for ever for a disk that does not answer.
func TestEndWithADeadDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
		release := make(chan struct{})
		n, end := running(t, &disks{fails: func(what string) bool { <-release; return false }})
		n.charge("a", long, 10)
		time.Sleep(every)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if err := n.disk.Finish(ctx); err == nil || err.Error() != "1 counter is not on disk: context deadline exceeded" {
			t.Error(err)
		}
		began := time.Now()
		end()
		if took := time.Since(began); took != patience {
			t.Errorf("the end took %v; want %v", took, patience)
		}
		if n.synced("a").Load() != 1 {
			t.Error("it waits for a Disk that has ended")
		}
		close(release)
		synctest.Wait() // it writes to the end what it was at
	})
}

// Nor does a start, or the end of a node that still starts.
func TestStartWithADeadDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNode(t, t.TempDir(), start)
		n.disk.turn <- struct{}{} // as if that were reading
		began := time.Now()
		n.disk.Load(t.Context())
		if took := time.Since(began); took != mostLoad || !n.isFailing() {
			t.Errorf("the start took %v; want %v", took, mostLoad)
		}
		ending, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		n.disk.Load(ending)
		if took := time.Since(began); took != mostLoad+time.Second {
			t.Errorf("the end came after %v", took)
		}
		n.disk.free()
		synctest.Wait()
		if n.isFailing() {
			t.Error("the disk answers, and nobody has noticed")
		}
		n.kill()
	})
}

// Without Run nobody would write.
func TestSyncedWithoutRun(t *testing.T) {
	n := started(t, t.TempDir(), start)
	if n.synced("a").Load() != 1 {
		t.Error("it waits for a Disk that does not run")
	}
	n.kill()
}

// Windows cannot delete an open file, so the syncer must not keep one from an earlier pass.
func TestIdleSyncerClosesItsFileAfterAPass(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n, end := running(t, &disks{})
		defer end()
		n.charge("a", rule(t, limit.FixedWindow, 100, 1000*time.Hour), 10)
		written := n.synced("a")
		synctest.Wait()
		if written.Load() != 1 {
			t.Fatal("the syncer has written no file")
		}
		time.Sleep(every) // the first pass has one checkpoint
		synctest.Wait()
		if n.disk.syncer.log.file != nil {
			t.Error("the syncer's file is still open")
		}
	})
}
