package logqueue

import (
	"bytes"
	"io"
	"log/slog"
)

// A Writer queues what is written to an output such as stderr. It is safe for concurrent use.
type Writer struct {
	queue queue
	to    io.Writer
}

// NewWriter returns a Writer that never waits for to.
func NewWriter(to io.Writer) *Writer { return &Writer{to: to} }

// Write queues p as one line. It never fails.
func (w *Writer) Write(p []byte) (int, error) {
	line := bytes.Clone(p)
	w.queue.add(entry{1, func(int) error {
		_, err := w.to.Write(line)
		return err
	}})
	return len(p), nil
}

// Flush waits up to a second for the queued lines.
func (w *Writer) Flush() { w.queue.flush(flushTime) }

// NewLogger returns a logger that writes to w with the handler that format returns. If w is a [*Writer], the logger
// uses the queue of w, so that all lines of one output stay in order and are counted together.
func NewLogger(w io.Writer, format func(io.Writer) slog.Handler) *slog.Logger {
	queued, ok := w.(*Writer)
	if !ok {
		return slog.New(format(w))
	}
	return newLogger(&queued.queue, format(queued.to), nil)
}
