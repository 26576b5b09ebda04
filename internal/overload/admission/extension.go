package admission

import (
	"context"
	"time"
)

// A request that has waited in the queue may wait longer than usual for the owners of its counters, because they are
// probably busy too. Giving up on an owner costs several times as much CPU time as a check: the node asks the copies,
// decides by on_failure, and reports the decision. With a fixed deadline, that work would make the next checks late as
// well, and one garbage collection could keep owners from deciding until the load ended.
const (
	// A request may wait for owners for extensionFactor times its time in the queue.
	// A short burst therefore changes no deadline.
	extensionFactor = 4
	// MaxExtendedWait is the longest wait for owners that time in the queue can justify.
	MaxExtendedWait = 350 * time.Millisecond
	// The extension leaves this part of the caller's timeout, but at most maxReserve, for further rounds of calls and
	// for the response. A gateway thus waits no longer than the longest time in the queue plus the default deadline.
	reservePercent = 40
	maxReserve     = 250 * time.Millisecond
)

type extensionKey struct{}

// Extend returns a context for a request that was queued at the given time and starts now. See [ExtendedWait].
func Extend(ctx context.Context, queued, now time.Time) context.Context {
	waited := now.Sub(queued)
	timeout := callersTimeout(ctx, queued)
	reserve := min(timeout*reservePercent/100, maxReserve)
	wait := min(extensionFactor*waited, MaxExtendedWait, timeout-waited-reserve)
	if wait < time.Millisecond { // not worth an allocation
		return ctx
	}
	return context.WithValue(ctx, extensionKey{}, now.Add(wait))
}

// ExtendedWait returns how long from now a request may wait for owners, even if its usual deadline is earlier.
// It returns 0 unless the context comes from [Extend].
func ExtendedWait(ctx context.Context) time.Duration {
	until, ok := ctx.Value(extensionKey{}).(time.Time)
	if !ok {
		return 0
	}
	return max(0, time.Until(until))
}
