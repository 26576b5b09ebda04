package requests

import (
	"math/bits"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// FitLimit changes l to the closest limit that is not too large, and gives a leaky bucket the Burst that a rule would have
// for its queue. Any other mistake in l remains.
//
// A number that is larger than its algorithm supports often comes from a customer's record, where math.MaxInt64 means
// "unlimited". An error would deny all of that customer's requests.
func FitLimit(l *limit.CallerLimit) {
	l.Limit = min(l.Limit, limit.MaxLimit)
	l.NominalLimit = min(l.NominalLimit, limit.MaxLimit)
	l.Estimate = min(l.Estimate, limit.MaxCost)
	l.Burst = min(l.Burst, limit.MaxLimit)
	if l.Algorithm == limit.Concurrency {
		l.Limit = min(l.Limit, algorithm.MaxConcurrency) // a counter has no room for more holds
	}
	if l.Algorithm == limit.SlidingWindowLog && l.Limit > limit.MaxLogLimit {
		// The longest log would deny a customer who is within the number.
		l.Algorithm = limit.SlidingWindow
	}
	if l.Algorithm == limit.LeakyBucket {
		l.Burst = queueOf(l)
	}
	hasDefaultBurst := l.Algorithm == limit.TokenBucket && l.Burst == l.Limit
	if l.Burst > 0 && !hasDefaultBurst && l.Limit > 0 && l.Window >= limit.MinWindow && l.Window <= limit.MaxWindow {
		l.Burst = min(l.Burst, largestBurst(l))
	}
}

// queueOf returns the length of a leaky bucket's queue.
func queueOf(l *limit.CallerLimit) int64 {
	switch {
	case l.Burst == limit.NoQueue && l.Limit < limit.MaxLimit: // an unlimited bucket must not deny requests that arrive together
		return 0
	case l.Burst == limit.NoQueue, l.Burst == 0:
		return max(l.Limit, 0)
	}
	return l.Burst
}

// largestBurst returns the largest valid burst with which a bucket refills within limit.MaxWindow.
func largestBurst(l *limit.CallerLimit) int64 {
	capacity := uint64(limit.MaxLimit)
	hi, lo := bits.Mul64(uint64(limit.MaxWindow), uint64(l.Limit))
	if hi < uint64(l.Window) { // otherwise the quotient overflows
		refilled, _ := bits.Div64(hi, lo, uint64(l.Window))
		capacity = min(capacity, refilled)
	}
	if l.Algorithm == limit.LeakyBucket {
		capacity-- // the request that is served is not in the queue
	}
	return min(int64(capacity), limit.MaxLimit-1)
}
