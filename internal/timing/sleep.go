// Package timing has the sleeps and periodic wake-ups of background work.
package timing

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/duration/suspend"
)

// longestTimer bounds how late a wait ends after the machine has slept, because timers stand still meanwhile.
const longestTimer = 10 * time.Second

// Sleep returns the context's error if that ends first.
func Sleep(ctx context.Context, d time.Duration) error { return SleepUnless(ctx, d, nil, nil) }

// SleepUnless is Sleep, and returns errClosed as soon as closed is.
func SleepUnless(ctx context.Context, d time.Duration, closed <-chan struct{}, errClosed error) error {
	if d <= longestTimer {
		return awaitTimer(ctx, d, closed, errClosed)
	}
	return inSteps(d, suspend.Start().Elapsed, func(step time.Duration) error { return awaitTimer(ctx, step, closed, errClosed) })
}

// inSteps calls sleep until the time d has elapsed.
func inSteps(d time.Duration, elapsed func() time.Duration, sleep func(time.Duration) error) error {
	for left := d; left > 0; left = d - elapsed() {
		if err := sleep(min(left, longestTimer)); err != nil {
			return err
		}
	}
	return nil
}

func awaitTimer(ctx context.Context, d time.Duration, closed <-chan struct{}, errClosed error) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-closed:
		return errClosed
	}
}
