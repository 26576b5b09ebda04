package watch

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// Interval is how often files are usually polled.
const Interval = time.Second

const (
	// slowPoll is how long a poll may take before a warning is logged.
	slowPoll = 30 * time.Second
	// stopTime is how long a server that stops waits for a poll.
	stopTime = time.Second
)

// Run calls poll with [Await] once every [Interval], until ctx ends.
func Run(ctx context.Context, log *slog.Logger, poll func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-timing.NextMultiple(Interval):
			Await(ctx, log, poll)
		}
	}
}

// Await calls poll, unless ctx has ended. A read from a hung file system cannot be canceled, and must not keep a node
// from handing off its counters. So Await returns at most a second after ctx ends, even if poll is still running.
func Await(ctx context.Context, log *slog.Logger, poll func()) {
	if ctx.Err() != nil {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		poll()
	}()
	warning := time.AfterFunc(slowPoll, func() {
		log.Warn("reloading a file is taking very long, and its disk may be hung; the previous contents stay active")
	})
	defer warning.Stop()
	select {
	case <-done:
		return
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-time.After(stopTime):
	}
}
