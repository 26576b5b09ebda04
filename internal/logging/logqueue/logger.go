package logqueue

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Wrap returns a logger that never waits for log. The caller should call [Flush] when it shuts down. If log already
// has a queue, Wrap returns log. If log is nil, the result discards all lines.
func Wrap(log *slog.Logger) *slog.Logger { return wrap(log, nil) }

// WrapUnflushed is like [Wrap], for code such as a middleware, which is never closed and so cannot call [Flush]. A
// program may exit right after a request, and a test may read its log or end. So a caller that finds the queue idle
// waits up to 50 ms for its line. Other callers do not wait, and after a timeout nobody waits for a minute.
func WrapUnflushed(log *slog.Logger) *slog.Logger { return wrap(log, new(briefWait)) }

func wrap(log *slog.Logger, wait *briefWait) *slog.Logger {
	if log == nil || log.Handler() == slog.DiscardHandler {
		return slog.New(slog.DiscardHandler)
	}
	if handlerOf(log) != nil {
		return log
	}
	return newLogger(new(queue), log.Handler(), wait)
}

func newLogger(q *queue, root slog.Handler, wait *briefWait) *slog.Logger {
	q.notices.Store(&root)
	return slog.New(&handler{queue: q, root: root, target: func() slog.Handler { return root }, wait: wait})
}

// handlerOf returns nil if log has no queue.
func handlerOf(log *slog.Logger) *handler {
	h, _ := log.Handler().(*handler)
	return h
}

// Flush waits up to a second for the queued lines of log, if it has a queue.
func Flush(log *slog.Logger) {
	h := handlerOf(log)
	if h != nil {
		h.queue.flush(flushTime)
	}
}

// Dropped returns how many lines the queue of log has dropped or failed to write.
func Dropped(log *slog.Logger) int64 {
	h := handlerOf(log)
	if h == nil {
		return 0
	}
	return h.queue.dropped.Load()
}

// Many logs several lines with the same message. There may be more lines than fit into the queue: for example, a new
// rule file may change 100,000 clients, and a working log must get every change. args may be called after Many returns.
func Many(log *slog.Logger, level slog.Level, message string, lines int, args func(line int) []any) {
	ctx := context.Background()
	if lines == 0 || !log.Enabled(ctx, level) {
		return
	}
	h := handlerOf(log)
	if h == nil {
		for line := range lines {
			log.Log(ctx, level, message, args(line)...)
		}
		return
	}
	now := time.Now()
	h.add(entry{lines, func(line int) error {
		record := slog.NewRecord(now, level, message, 0)
		record.Add(args(line)...)
		return h.target().Handle(ctx, record)
	}})
}

// handler is a slog.Handler that queues its records.
type handler struct {
	queue *queue
	root  slog.Handler
	// target returns root with this handler's attributes and groups. Only the queue's goroutine calls it, because
	// root.WithAttrs may need a lock that a stalled write holds.
	target func() slog.Handler
	wait   *briefWait // nil: callers never wait
}

func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.root.Enabled(ctx, level)
}

func (h *handler) Handle(ctx context.Context, record slog.Record) error {
	record = record.Clone()
	h.add(entry{1, func(int) error { return h.target().Handle(ctx, record) }})
	return nil
}

func (h *handler) add(e entry) {
	wasIdle := h.queue.add(e)
	if wasIdle && h.wait != nil {
		h.wait.flush(h.queue)
	}
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	derived := *h
	derived.target = sync.OnceValue(func() slog.Handler { return h.target().WithAttrs(attrs) })
	return &derived
}

func (h *handler) WithGroup(name string) slog.Handler {
	derived := *h
	derived.target = sync.OnceValue(func() slog.Handler { return h.target().WithGroup(name) })
	return &derived
}

const (
	briefWaitTime  = 50 * time.Millisecond
	briefWaitPause = time.Minute
)

// briefWait is the wait that WrapUnflushed describes.
type briefWait struct {
	timedOut atomic.Pointer[time.Time]
}

func (w *briefWait) flush(q *queue) {
	timedOut := w.timedOut.Load()
	if timedOut != nil && time.Since(*timedOut) < briefWaitPause {
		return
	}
	if !q.flush(briefWaitTime) {
		w.timedOut.Store(new(time.Now()))
	}
}
