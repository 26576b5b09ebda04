package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// An open connection does not show that a node is alive, because a sidecar acknowledges TCP segments and answers
// HTTP/2 pings itself. Only messages on the stream count. Silence is counted in ticks, so that a pause of this
// process is not held against the node.
const (
	watchTick    = 250 * time.Millisecond
	pingAfter    = 3 // silent ticks
	replaceAfter = 6
)

var errReplaced = errors.New("the node stopped answering, so the client has opened another connection to its address")

// watch ends the stream of l if its node falls silent and a node answers on a new connection. The stream stays open
// until then, because its calls may still succeed if the node is only paused.
//
// Call stop when the stream has ended. It returns the new link, or nil.
func (n *node) watch(ctx context.Context, l *link) (stop func() *link) {
	ctx, cancel := context.WithCancel(ctx)
	w := &watcher{node: n}
	var replacement *link
	w.running.Go(func() {
		replacement = w.run(ctx)
		if replacement != nil {
			l.stream.End()
		}
	})
	return func() *link {
		cancel()
		l.stream.End() // a ping may be blocked
		w.running.Wait()
		return replacement
	}
}

// watcher watches one stream.
type watcher struct {
	node    *node
	running sync.WaitGroup

	heardAt     int64 // the stream's latest message, as of the latest tick
	silentTicks int
}

// run returns a link that should replace the stream, or nil when ctx ends.
func (w *watcher) run(ctx context.Context) *link {
	for w.tick(ctx) {
		if w.silentTicks == pingAfter {
			w.running.Go(w.node.calls.Ping)
		}
		if w.silentTicks < replaceAfter {
			continue
		}
		l, err := w.node.connect(ctx, w.node.dials())
		if err != nil {
			continue
		}
		// A paused node that resumes accepts the new connection first, and answers on the stream a moment later.
		if w.tick(ctx) && w.silentTicks > 0 {
			return l
		}
		l.close()
	}
	return nil
}

// tick waits for the next tick, and updates silentTicks. It returns false if ctx has ended.
func (w *watcher) tick(ctx context.Context) bool {
	if timing.Sleep(ctx, watchTick) != nil {
		return false
	}
	w.silentTicks++
	if heardAt := w.node.calls.HeardAt(); heardAt != w.heardAt {
		w.heardAt, w.silentTicks = heardAt, 0
	}
	return true
}
