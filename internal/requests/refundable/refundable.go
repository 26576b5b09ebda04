// Package refundable marks the check of a request that is refunded if it ends well, such as a login.
//
// Its limits hold the cost until the request ends, instead of charging it. A charge would look like a failure to the
// requests that arrive in the meantime. They would be told to wait for a whole window, or would start a block.
package refundable

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

type key struct{}

// Context returns the context for the check of such a request. It has an effect only if the request has Holds.
func Context(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Marked reports whether ctx comes from [Context].
func Marked(ctx context.Context) bool { return ctx.Value(key{}) != nil }

const (
	// A bucket does not refill what is held, so a hold would slow down a bucket that refills faster than this. Such a bucket
	// never asks for a long wait anyway.
	fastestBucket = 5 * time.Second
	// A window that allows requests more often than this may need leases, which holds cannot use.
	fastestWindow = 10 * time.Millisecond
	// A bucket or a sliding window counter forgets a hold later than a charge. That denies clients if their handlers
	// run for about as long as the limit takes to refill. A limit that refills this quickly asks for no long wait.
	quickRefill = time.Minute
)

// Suits reports whether a limit can hold a request in place of a charge, without allowing less.
func Suits(s *limit.Spec) bool {
	if s.Algorithm == limit.Concurrency || IsQueue(s) || s.Limit <= 0 {
		return false
	}
	perUnit := s.Window / time.Duration(s.Limit)
	switch {
	case s.Algorithm == limit.TokenBucket || s.Algorithm == limit.LeakyBucket:
		return perUnit >= fastestBucket && capacity(s) > int64(quickRefill/perUnit)
	case s.Calendar != limit.NoCalendar:
		return true
	case s.Algorithm == limit.SlidingWindowCounter && s.Window <= quickRefill:
		return false
	}
	return perUnit >= fastestWindow
}

// capacity returns how many units a bucket allows at once.
func capacity(s *limit.Spec) int64 {
	if s.Algorithm == limit.LeakyBucket {
		return s.Burst + 1
	}
	return cmp.Or(s.Burst, s.Limit)
}

// IsQueue reports whether a limit gives its requests turns. Holds would let two requests share a turn.
func IsQueue(s *limit.Spec) bool { return s.Algorithm == limit.LeakyBucket && !s.Police }

// IsHeld reports whether any enforced limit of a verdict holds the request in place of a charge.
func IsHeld(v *limit.Verdict) bool {
	if limits := v.Limits(); limits != nil {
		return slices.ContainsFunc(limits, func(l limit.Verdict) bool { return IsHeld(&l) })
	}
	return v.Held > 0 && v.Rule != nil && !algorithm.RuleOf(v.Rule).Holds() && !v.Rule.Shadow
}
