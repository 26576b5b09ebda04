// Package logqueue keeps a slow or stalled log from holding up the code that writes to it.
//
// Nodes log while they hold locks that every check needs, and a write to a full pipe blocks. So lines go into a
// queue, and another goroutine writes them in order. If the queue is full, new lines are dropped and counted. The
// goroutine runs only while there are lines, so a queue does not have to be closed.
//
// A line is formatted when it is written. Do not log a slice, map or pointer whose contents change afterwards.
package logqueue

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// capacity is how many lines can wait behind the batch that is being written.
	capacity = 8192
	// maxWeight is the most room that the lines of one call of Many take.
	maxWeight = capacity / 16
	// flushTime is how long a flush waits for the log.
	flushTime = time.Second
)

// An entry is one line, or the lines of one call of Many.
type entry struct {
	lines int
	write func(line int) error
}

type queue struct {
	dropped      atomic.Int64
	writingSince atomic.Pointer[time.Time]    // when the current write began; nil between writes
	notices      atomic.Pointer[slog.Handler] // is told how many lines were dropped; may be nil

	unreported int // dropped lines that no notice has mentioned; only run uses it

	mu       sync.Mutex
	waiting  []entry
	weight   int           // of the waiting entries
	overflow int           // lines that were dropped after the last waiting entry
	drained  chan struct{} // closed when run returns; nil while run is not running
}

// add queues an entry or drops it. It reports whether the queue was idle.
func (q *queue) add(e entry) (wasIdle bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.weight >= capacity {
		q.overflow += e.lines
		q.dropped.Add(int64(e.lines))
		return false
	}
	q.waiting = append(q.waiting, e)
	q.weight += min(e.lines, maxWeight)
	if q.drained != nil {
		return false
	}
	q.drained = make(chan struct{})
	go q.run()
	return true
}

// run writes lines until none is waiting.
func (q *queue) run() {
	for {
		batch, overflow := q.take()
		if len(batch) == 0 {
			return
		}
		for _, e := range batch {
			q.write(e)
		}
		q.unreported += overflow
		q.reportDropped()
	}
}

// take empties the queue. If the queue is already empty, take marks it as idle.
func (q *queue) take() (batch []entry, overflow int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writingSince.Store(nil)
	batch, overflow = q.waiting, q.overflow
	q.waiting, q.weight, q.overflow = nil, 0, 0
	if len(batch) == 0 {
		close(q.drained)
		q.drained = nil
	}
	return batch, overflow
}

func (q *queue) write(e entry) {
	for line := range e.lines {
		q.writingSince.Store(new(time.Now()))
		if e.write(line) != nil {
			q.unreported++
			q.dropped.Add(1)
		}
	}
}

// reportDropped logs how many lines are missing. If that fails too, it is repeated after the next batch.
func (q *queue) reportDropped() {
	ctx := context.Background()
	notices := q.notices.Load()
	if q.unreported == 0 || notices == nil || !(*notices).Enabled(ctx, slog.LevelWarn) {
		return
	}
	notice := slog.NewRecord(time.Now(), slog.LevelWarn, "dropped log lines because the log was too slow or could not be written", 0)
	notice.Add("lines", q.unreported)
	if (*notices).Handle(ctx, notice) == nil {
		q.unreported = 0
	}
}

// flush waits until the queue is idle, and reports false after the timeout. The time that the current write has
// already taken counts, so that repeated flushes of a stalled log wait only once.
func (q *queue) flush(timeout time.Duration) bool {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return true
	}
	since := q.writingSince.Load()
	if since != nil {
		timeout -= time.Since(*since)
	}
	select {
	case <-drained:
		return true
	case <-time.After(timeout):
		return false
	}
}
