package requests

import "time"

// longestWait keeps a deadline from overflowing.
const longestWait = 100 * 365 * 24 * time.Hour

// MaxWait returns the MaxWait of a waiter whose caller has stated how much time it has left. Zero would mean no deadline.
func MaxWait(left time.Duration) time.Duration {
	if left <= 0 {
		return -1
	}
	return min(left, longestWait)
}

// MaxOpenBytes is the largest request that a server keeps open for a waiter, because the request stays in memory that long.
const MaxOpenBytes = 16 << 10

// The default and maximum time for which a node keeps a hold that its caller neither settles nor
// renews.
const (
	DefaultHoldTTL = time.Minute
	MaxHoldTTL     = 24 * time.Hour
)
