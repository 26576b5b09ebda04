package disk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/owner"
)

// mostWait is how long an answer waits for the disk. One that takes longer is given up until a
// checkpoint succeeds, or each check would take that long.
const mostWait = 400 * time.Millisecond

// syncer writes single counters for whose answers somebody waits, as many at once as come
// while the disk is busy. It has a file of its own, so that neither it nor a checkpoint takes back
// what the other has written.
type syncer struct {
	disk    *Disk
	log     log
	block   block
	copies  blockQueue  // of counters that were handed off, and for which an answer may wait
	renew   atomic.Bool // a pass has begun, and what is written from now on outlives the files before
	wake    chan struct{}
	started chan struct{}                          // closed once run accepts waiters
	wrote   struct{ counters, bytes atomic.Int64 } // since the last checkpoint, which reports them

	mu      sync.Mutex
	opened  bool // else nobody waits
	running bool
	busy    bool     // with a write
	waiting []waiter // for the next write
	writing []waiter // for the one that is under way
}

type waiter struct {
	written
	since time.Time
	done  func()
}

// Synced calls done once the counter, as it is now, is on disk. When the disk has been given
// up, it does so before it returns. done must not block.
func (d *Disk) Synced(partition int, id owner.ID, done func()) {
	if !d.syncer.add(waiter{written{partition, id}, time.Now(), done}) {
		done()
	}
}

// Started returns a channel that is closed once Run has started. Until then Synced does not wait for
// the disk, so a node must not serve earlier.
func (d *Disk) Started() <-chan struct{} { return d.syncer.started }

func (s *syncer) add(w waiter) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.opened || !s.running {
		return false
	}
	s.waiting = append(s.waiting, w)
	s.signal()
	return true
}

// signal makes run take another step.
func (s *syncer) signal() { timing.Signal(s.wake) }

// open has answers wait again, unless the write for which they were given up still hangs.
func (s *syncer) open() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened = s.opened || !s.busy
}

// giveUp answers all that wait, and those that come until open.
func (s *syncer) giveUp() {
	s.mu.Lock()
	all := append(s.writing, s.waiting...)
	s.writing, s.waiting, s.opened = nil, nil, false
	s.mu.Unlock()
	for _, w := range all {
		w.done()
	}
}

func (s *syncer) run(ctx context.Context) {
	s.setRunning(true)
	close(s.started)
	defer s.log.end()
	defer s.giveUp()
	defer s.setRunning(false)
	for {
		select {
		case <-s.wake:
			s.step()
		case <-ctx.Done():
			return
		}
	}
}

func (s *syncer) setRunning(running bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = running
}

// step writes the counters for which somebody waits, or may be about to wait.
func (s *syncer) step() {
	if s.renew.Swap(false) {
		s.log.end()
	}
	s.mu.Lock()
	s.writing, s.waiting = s.waiting, nil
	if !s.opened {
		s.copies.remove(len(s.copies.peek())) // nobody waits, and the next checkpoint has its own copies
	}
	if len(s.writing) == 0 && len(s.copies.peek()) == 0 {
		s.mu.Unlock()
		return
	}
	these := make([]written, len(s.writing))
	for i, w := range s.writing {
		these[i] = w.written
	}
	left := mostWait
	if len(s.writing) > 0 {
		left -= time.Since(s.writing[0].since)
	}
	s.busy = true
	s.mu.Unlock()

	slow := time.AfterFunc(left, func() { s.fail(fmt.Errorf("no answer within %v", mostWait)) })
	err := s.write(these)
	slow.Stop()
	if err != nil {
		s.fail(err)
	}
	s.mu.Lock()
	s.busy = false
	written := s.writing
	s.writing = nil
	s.mu.Unlock()
	for _, w := range written {
		w.done()
	}
}

func (s *syncer) fail(err error) {
	s.disk.health.fail(err, "responses will not wait for the disk until it works again")
	s.giveUp()
}

// write puts these counters on disk, each once.
func (s *syncer) write(these []written) error {
	slices.SortFunc(these, func(a, b written) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), a.id.Compare(b.id))
	})
	these = slices.Compact(these)
	var ids []owner.ID
	for i, w := range these {
		ids = append(ids, w.id)
		if i+1 < len(these) && these[i+1].partition == w.partition {
			continue
		}
		entries := s.disk.cfg.Table.ExportThese(w.partition, s.disk.cfg.Now(), ids)
		for i := range entries {
			s.block.add(&entries[i])
		}
		s.wrote.counters.Add(int64(len(entries)))
		ids = ids[:0]
		if s.block.full() {
			if err := s.flush(); err != nil {
				return err
			}
		}
	}
	if err := s.flush(); err != nil {
		return err
	}
	bytes, err := s.copies.writeTo(&s.log) // last, so that it has what the table lacked above
	s.wrote.bytes.Add(bytes)
	return err
}

func (s *syncer) flush() error {
	if s.block.empty() {
		return nil
	}
	defer s.block.reset()
	bytes := s.block.seal(s.disk.wall())
	s.wrote.bytes.Add(int64(len(bytes)))
	return s.log.write(bytes)
}
