package fastpath

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// probeInterval is how long Err relies on the last sign of life from the client.
	probeInterval = time.Millisecond
	// watchInterval is how long it can take until Done is closed after the client has hung up.
	watchInterval = 100 * time.Millisecond
)

// A connContext is the context of all requests on a connection. It ends when the client hangs up.
//
// To notice that, net/http starts a goroutine for each request. Most requests take far less than a millisecond, so a
// connContext asks the kernel instead, and only about requests that have taken longer.
type connContext struct {
	context.Context
	cancel context.CancelFunc

	hungUp  func() bool
	watcher *hangupWatcher
	created time.Time

	// nextProbe is the time since created from which Err calls hungUp. It is 0 between requests.
	nextProbe atomic.Int64
	awaited   atomic.Bool // Done has been called since the current request began
	watched   atomic.Bool // the context is in the watcher's list
}

func (c *connContext) init(parent context.Context, watcher *hangupWatcher, hungUp func() bool) {
	c.Context, c.cancel = context.WithCancel(parent)
	c.hungUp = hungUp
	c.watcher = watcher
	c.created = time.Now()
}

func (c *connContext) beginRequest() {
	c.awaited.Store(false)
	c.nextProbe.Store(int64(time.Since(c.created) + probeInterval))
}

func (c *connContext) endRequest()     { c.nextProbe.Store(0) }
func (c *connContext) inRequest() bool { return c.nextProbe.Load() != 0 }

// Err implements context.Context.
func (c *connContext) Err() error {
	if err := c.Context.Err(); err != nil {
		return err
	}
	if c.probeIsDue() && c.hungUp() {
		c.cancel()
	}
	return c.Context.Err()
}

func (c *connContext) probeIsDue() bool {
	due := c.nextProbe.Load()
	now := time.Since(c.created)
	return due != 0 && int64(now) >= due && c.nextProbe.CompareAndSwap(due, int64(now+probeInterval))
}

// Done implements context.Context. The caller may wait for the channel without calling Err, so the watcher does that.
func (c *connContext) Done() <-chan struct{} {
	c.awaited.Store(true)
	c.watch()
	return c.Context.Done()
}

func (c *connContext) watch() {
	if !c.watched.Load() && !c.watched.Swap(true) {
		c.watcher.add(c)
	}
}

// A hangupWatcher ends the contexts of waiting requests whose clients have hung up. It has one timer for all
// connections, which runs only while there are requests.
//
// It probes only requests that have called Done. Requests in the admission queue have not, and an overloaded node has
// no CPU time to spare for thousands of probes.
type hangupWatcher struct {
	mu       sync.Mutex
	contexts []*connContext
}

func (w *hangupWatcher) add(c *connContext) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.contexts) == 0 {
		time.AfterFunc(watchInterval, w.probe)
	}
	w.contexts = append(w.contexts, c)
}

func (w *hangupWatcher) probe() {
	w.mu.Lock()
	contexts := w.contexts
	w.contexts = nil
	w.mu.Unlock()
	for _, c := range contexts {
		c.watched.Store(false)
		if c.inRequest() && c.awaited.Load() && c.Err() == nil {
			c.watch()
		}
	}
}
