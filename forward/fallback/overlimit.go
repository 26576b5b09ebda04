package fallback

import (
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// overLimitFor is longer than the 5 seconds during which the deny cache hides a client from the owner.
	overLimitFor  = 15 * time.Second
	overLimitSize = 4096
)

// overLimit remembers the counters with on_failure: allow that have recently denied a check. A client can
// make the owner's answers late by sending a flood, so a late answer must not lift that client's limit.
type overLimit struct{ countercache.Cache[struct{}] }

func newOverLimit(size int) *overLimit { return &overLimit{countercache.New[struct{}](size)} }

// add records that the call was denied. It renews an entry at most once a second, to save allocations.
func (o *overLimit) add(now int64, c *owner.Call) {
	until := now + int64(overLimitFor)
	if c.Rule.OnFailure == limit.FailAllow && !o.has(until-int64(time.Second), c) {
		o.Put(now, until, c, struct{}{})
	}
}

func (o *overLimit) has(now int64, c *owner.Call) bool { return o.Get(now, c) != nil }
