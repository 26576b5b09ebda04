// Package senders generates the load of the benchmarks, of the examples' floods and of the tests in Kubernetes.
package senders

import (
	"context"
	"sync"
	"time"
)

// A Pace gives a sender its function isDue, which waits until the next request is due. It returns false once ctx has ended.
type Pace func(ctx context.Context) (isDue func() bool)

// Run calls send with each number below count, and waits for all calls. Each sender has a goroutine of its own, so a late
// answer holds up no other sender.
func Run(ctx context.Context, count int, pace Pace, send func(sender int, isDue func() bool)) {
	var running sync.WaitGroup
	for sender := range count {
		running.Go(func() { send(sender, pace(ctx)) })
	}
	running.Wait()
}

// BackToBack is the Pace at which a request follows the last answer at once.
func BackToBack(ctx context.Context) func() bool {
	return func() bool { return ctx.Err() == nil }
}

// Every has each sender send once in each interval. The time that an answer takes does not add to the interval.
func Every(interval time.Duration) Pace {
	return func(ctx context.Context) func() bool {
		ticks := time.Tick(interval)
		return func() bool {
			select {
			case <-ticks:
			case <-ctx.Done():
			}
			return ctx.Err() == nil
		}
	}
}
