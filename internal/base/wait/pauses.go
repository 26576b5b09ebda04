package wait

import (
	"context"
	"maps"
	"sync"
	"time"
)

// mostPauses bounds the memory for pauses.
const mostPauses = 10_000

// Pauses remembers for which keys another API has asked this process to send nothing for a while.
// The zero value is ready for use.
type Pauses struct {
	mu    sync.Mutex
	until map[PauseKey]time.Time
	swept time.Time
}

// A PauseKey names a limit and one of its keys.
type PauseKey struct{ Limit, Key string }

// Add pauses a key for the time d. It never shortens a pause.
func (ps *Pauses) Add(now time.Time, key PauseKey, d time.Duration) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if now.Sub(ps.swept).Abs() >= sweepEvery {
		ps.swept = now
		maps.DeleteFunc(ps.until, func(_ PauseKey, until time.Time) bool { return !until.After(now) })
	}
	earlier, isPaused := ps.until[key]
	if !now.Add(d).After(earlier) || !isPaused && len(ps.until) >= mostPauses {
		return
	}
	if ps.until == nil {
		ps.until = map[PauseKey]time.Time{}
	}
	ps.until[key] = now.Add(d)
}

// Left returns how much longer a key is paused, or 0.
func (ps *Pauses) Left(now time.Time, key PauseKey) time.Duration {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	until, isPaused := ps.until[key]
	if !isPaused {
		return 0
	}
	return max(until.Sub(now), 0)
}

type pauseContextKey struct{}

// WithPause returns a context in which a [Caller] sends no check, and is not served, while left returns a positive time.
// The pause travels in the context so that it passes through the Wait methods of nodes and of package ringlimittest.
func WithPause(ctx context.Context, left func() time.Duration) context.Context {
	return context.WithValue(ctx, pauseContextKey{}, left)
}

func pauseLeft(ctx context.Context) time.Duration {
	left, ok := ctx.Value(pauseContextKey{}).(func() time.Duration)
	if !ok {
		return 0
	}
	return left()
}
