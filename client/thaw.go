package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
)

// Serverless platforms freeze a process between requests. Meanwhile, its nodes may restart, and a NAT gateway may forget its
// connections. A call that is sent on such a connection cannot be repeated, so after a freeze the client first tests its connections.

const (
	pulse       = 250 * time.Millisecond // how often the client notes that the process runs
	freezeAfter = time.Second            // a longer time without a pulse is a freeze
	pingWait    = 100 * time.Millisecond // how long a node has to answer a ping after a freeze
	thawPoll    = 200 * time.Microsecond
	// One answer is not enough, because it may be a message that arrived before the connection broke.
	thawPings = 2
)

// freezes notices that the process was frozen. It uses the wall clock, because the monotonic clock stops while a virtual
// machine is suspended.
type freezes struct {
	ranAt   atomic.Int64         // the latest pulse, in Unix nanoseconds
	current atomic.Pointer[thaw] // nil unless connections are being tested
	noticed chan struct{}        // tells the goroutine of the pulse about a new thaw

	mu sync.Mutex // held to begin a thaw
}

// A thaw is the end of a freeze.
type thaw struct {
	at    int64         // by the client's clock
	ready chan struct{} // closed when calls may be sent
}

func newFreezes() *freezes {
	f := &freezes{noticed: make(chan struct{}, 1)}
	f.ranAt.Store(time.Now().UnixNano())
	return f
}

// noticeThaw returns the thaw for which calls have to wait, or nil. Callers and the pulse may be the first to run after a freeze.
func (c *Client) noticeThaw(now time.Time) *thaw {
	f := c.freezes
	wasFrozen := func() bool { return now.UnixNano()-f.ranAt.Load() > int64(freezeAfter) }
	if !wasFrozen() {
		return f.current.Load()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if wasFrozen() {
		earlier := f.current.Swap(&thaw{at: c.now(), ready: make(chan struct{})})
		if earlier != nil {
			close(earlier.ready)
		}
		f.ranAt.Store(now.UnixNano())
		timing.Signal(f.noticed)
	}
	return f.current.Load()
}

// awaitThaw returns when the connections have been tested after the latest freeze, or when ctx ends.
func (c *Client) awaitThaw(ctx context.Context) {
	for t := c.noticeThaw(time.Now()); t != nil; t = c.freezes.current.Load() {
		select {
		case <-t.ready:
		case <-ctx.Done():
			return
		case <-c.ctx.Done():
			return
		}
	}
}

// keepPulse runs until the client is closed.
func (c *Client) keepPulse() {
	ticker := time.NewTicker(pulse)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			now := time.Now()
			c.noticeThaw(now)
			c.freezes.ranAt.Store(now.UnixNano())
		case <-c.freezes.noticed:
			if t := c.freezes.current.Load(); t != nil {
				c.wg.Go(func() { c.reconnectAfter(t) })
			}
		case <-c.ctx.Done():
			return
		}
	}
}

// reconnectAfter replaces the connections that have not survived a freeze. It lets the waiting calls go on once a node is up,
// or once every node has failed again.
func (c *Client) reconnectAfter(t *thaw) {
	defer c.freezes.end(t)
	giveUpAt := c.now() + int64(c.cfg.Timeout)
	var tests sync.WaitGroup
	for _, n := range c.nodes {
		n.thawedAt.Store(t.at)
		tests.Go(func() { n.dropIfDead(c.ctx, c.wg.Go) })
	}
	tests.Wait()
	for !c.hasReconnected(t) && c.now() < giveUpAt {
		if timing.Sleep(c.ctx, thawPoll) != nil {
			return
		}
	}
}

func (f *freezes) end(t *thaw) {
	if f.current.CompareAndSwap(t, nil) {
		close(t.ready)
	}
}

// hasReconnected reports whether a node is up, or all nodes have failed since the thaw. It hurries the other nodes' attempts.
func (c *Client) hasReconnected(t *thaw) bool {
	anyUp := false
	allFailed := true
	for _, n := range c.nodes {
		switch {
		case n.is(batch.Up):
			anyUp = true
		case n.failedFrom.Load() <= t.at: // an attempt with the thaw's own time may have come before it
			allFailed = false
			n.keeper.Hurry()
		}
	}
	return anyUp || allFailed
}

// dropIfDead ends the node's stream unless the node answers pings. A stream with calls in flight is left to its watcher.
func (n *node) dropIfDead(ctx context.Context, goRun func(func())) {
	stream := n.stream.Load()
	answered := 0
	for answered < thawPings && n.is(batch.Up) && n.answersPing(ctx, goRun) {
		answered++
	}
	if answered < thawPings && n.is(batch.Up) && n.stream.Load() == stream && n.calls.Load() == 0 {
		n.calls.Reconnect()
		stream.End()
	}
}

// answersPing reports whether the node sends a message in time. The ping is sent by goRun, because it may block.
func (n *node) answersPing(ctx context.Context, goRun func(func())) bool {
	heardAt := n.calls.HeardAt()
	goRun(n.calls.Ping)
	for end := time.Now().Add(pingWait); time.Now().Before(end); {
		if timing.Sleep(ctx, thawPoll) != nil || !n.is(batch.Up) {
			return false
		}
		if n.calls.HeardAt() != heardAt {
			return true
		}
	}
	return false
}

// beganBeforeThaw reports whether the latest attempt to keep a stream began before a freeze that has just ended. Its failure
// is then no reason for a warning.
func (n *node) beganBeforeThaw() bool {
	thawedAt := n.thawedAt.Load()
	return n.attemptAt < thawedAt && n.liveness.now()-thawedAt < int64(freezeAfter)
}
