// Package hungdisk turns a disk that does not respond into a disk that fails.
//
// A write to a detached volume or an unreachable network file system can block forever, and cannot be canceled. Its
// caller would keep its locks, and the node could never stop.
package hungdisk

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrHung is in the error of a write that timed out, or that did not begin because an earlier write hangs.
var ErrHung = errors.New("the disk is not responding")

// Timeout is how long a small write may take. A write gets another second for each MiB.
const Timeout = 5 * time.Second

// A Guard runs one write at a time. The zero value is ready for use, and is safe for concurrent use.
type Guard struct {
	mu      sync.Mutex
	current *write // nil if no write is running
}

type write struct {
	deadline time.Time
	done     chan struct{}
	err      error // set before done is closed
}

// Write calls f, which writes about size bytes, and returns its error. After a timeout, f keeps running in the
// background, and further writes fail at once until f returns. So an old write never overwrites a newer write.
func (g *Guard) Write(size int, f func() error) error {
	for {
		w, started := g.start(size, f)
		finished := w.wait()
		switch {
		case started && finished:
			return w.err
		case started:
			return fmt.Errorf("%w; the write may still complete, and take effect if the node restarts", ErrHung)
		case !finished:
			return ErrHung
		}
	}
}

// Hung reports whether a write has timed out and is still running.
func (g *Guard) Hung() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.current != nil && !time.Now().Before(g.current.deadline)
}

// start starts f unless another write is running. It returns the running write.
func (g *Guard) start(size int, f func() error) (_ *write, started bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current != nil {
		return g.current, false
	}
	timeout := Timeout + time.Duration(size>>20)*time.Second
	w := &write{deadline: time.Now().Add(timeout), done: make(chan struct{})}
	g.current = w
	go func() {
		w.err = f()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.current = nil
		close(w.done)
	}()
	return w, true
}

func (w *write) wait() (finished bool) {
	select {
	case <-w.done:
		return true
	case <-time.After(time.Until(w.deadline)):
		return false
	}
}
