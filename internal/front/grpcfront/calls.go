package grpcfront

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// activeCalls tracks the calls that the server is answering, so that Stop waits for them and
// for nothing else.
type activeCalls struct {
	mu       sync.Mutex
	count    int           // includes streams
	idle     chan struct{} // closed when count falls to 0; nil: nobody waits
	streams  map[*stream]struct{}
	stopping bool
}

func (c *activeCalls) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
}

func (c *activeCalls) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count--; c.count == 0 && c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// waitIdle waits until there are no calls. Before that it allows a grace period, in which calls
// that are on their way may still begin. It returns early when ctx ends.
func (c *activeCalls) waitIdle(ctx context.Context) {
	if timing.Sleep(ctx, watchGrace) != nil {
		return
	}
	select {
	case <-c.whenIdle():
	case <-ctx.Done():
	}
}

func (c *activeCalls) whenIdle() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	idle := make(chan struct{})
	if c.count == 0 {
		close(idle)
	} else {
		c.idle = idle
	}
	return idle
}

// register adds a stream. If the server is already stopping, the caller has to send the goaway
// itself.
func (c *activeCalls) register(s *stream) (stopping bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		c.streams = map[*stream]struct{}{}
	}
	c.streams[s] = struct{}{}
	return c.stopping
}

func (c *activeCalls) unregister(s *stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, s)
}

// beginStop sends a goaway on all streams, including those that register later.
func (c *activeCalls) beginStop() {
	c.mu.Lock()
	c.stopping = true
	c.mu.Unlock()
	c.sendGoaway()
}

// sendGoaway sends a goaway on all streams, so that their clients end them. It does not wait,
// because one stream may be stuck.
func (c *activeCalls) sendGoaway() {
	c.mu.Lock()
	streams := slices.Collect(maps.Keys(c.streams))
	c.mu.Unlock()
	for _, s := range streams {
		s.replies.sendGoaway()
	}
}
