package fallback

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// capacity bounds how many checks per second on_failure: local allows, for all counters together. Each of n nodes has
// an n-th of the total.
type capacity struct {
	total   int64
	sharers func() int

	mu     sync.Mutex
	bucket *algorithm.Rule // nil before the first check
	state  algorithm.State
}

// take counts one check. If the capacity is used up, it returns the time until there is room.
func (c *capacity) take(now int64) (wait time.Duration) {
	perSecond := max(1, c.total/int64(c.sharers()))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bucket == nil || c.bucket.Limit != perSecond {
		c.resize(now, perSecond)
	}
	var v limit.Verdict
	c.state, v = c.bucket.Take(c.state, now, 1)
	return v.RetryAfter
}

// resize changes the rate. What was used stays used.
func (c *capacity) resize(now, perSecond int64) {
	bucket, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: perSecond, Window: time.Second})
	if err != nil {
		panic("fallback: a share of the capacity is not a valid rule: " + err.Error())
	}
	if c.bucket != nil {
		c.state = bucket.Carry(c.bucket, c.state, now)
	}
	c.bucket = bucket
}

// giveBack undoes take.
func (c *capacity) giveBack(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state, _ = c.bucket.Refund(c.state, now, 1)
}
