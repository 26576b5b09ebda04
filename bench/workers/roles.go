package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// calls describes the calls of a process.
type calls struct {
	leastCost, mostCost int64
	meanLength          time.Duration
	priority            int
}

func (c calls) next() order {
	cost := c.leastCost + rand.N(c.mostCost-c.leastCost+1)
	return order{Millis: vary(c.meanLength).Milliseconds(), Cost: cost, Priority: c.priority}
}

// vary returns between half and one and a half times the mean.
func vary(mean time.Duration) time.Duration { return mean/2 + rand.N(mean) }

// backlog has callers that make one call after the other.
func (c calls) backlog(callers int) role {
	return func(ctx context.Context, p *process) {
		var running sync.WaitGroup
		defer running.Wait()
		for range callers {
			running.Go(func() {
				_ = timing.Sleep(ctx, rand.N(time.Second))
				for ctx.Err() == nil {
					p.do(ctx, c.next())
				}
			})
		}
	}
}

// about makes calls at random intervals, whether or not the earlier calls have been served.
func (c calls) about(interval time.Duration) role {
	return func(ctx context.Context, p *process) {
		var running sync.WaitGroup
		defer running.Wait()
		for timing.Sleep(ctx, vary(interval)) == nil {
			running.Go(func() { p.do(ctx, c.next()) })
		}
	}
}

// scheduled is like about, but makes its calls at fixed times.
func (c calls) scheduled(first, interval time.Duration) role {
	return func(ctx context.Context, p *process) {
		var running sync.WaitGroup
		defer running.Wait()
		for delay := first; timing.Sleep(ctx, delay) == nil; delay = interval {
			running.Go(func() { p.do(ctx, c.next()) })
		}
	}
}

// pauses pauses the group at random intervals, which are longer than the pauses.
func pauses(length, meanInterval time.Duration) role {
	return func(ctx context.Context, p *process) {
		for timing.Sleep(ctx, length+vary(meanInterval-length)) == nil {
			p.do(ctx, order{IsPause: true, Millis: length.Milliseconds()})
		}
	}
}

// until sends the process a signal, within a second after the given time.
func (r role) until(after time.Duration, signal syscall.Signal) role {
	return func(ctx context.Context, p *process) {
		ctx, cancel := context.WithTimeout(ctx, after+rand.N(time.Second))
		defer cancel()
		r(ctx, p)
		p.isVictim = true
		_ = p.cmd.Process.Signal(signal)
	}
}
