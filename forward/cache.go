package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// DefaultDenyCacheSize is how many denials are remembered when Config does not
// say: about 2 MB of them. Of views there are as many, and half as much again of
// memory once there are requests with several limits.
const DefaultDenyCacheSize = 16 << 10

// maxDenial bounds how long a denial is believed: until then a refund at
// another node goes unnoticed.
const maxDenial = 5 * time.Second

// denyCache remembers denials of other nodes, so that a client that is over its
// limit and asks again too soon costs no hop. It remembers denials only, so it admits
// nothing, and only those of cost 1: where that is refused, everything is, so
// until the wait is over nothing remains, nothing is taken, and the verdict's
// numbers stay true. While a larger cost is refused, tokens come and smaller
// costs are admitted: what remains, and when all is back, would soon be wrong.
// A cost that running requests or waiters leave no room for is remembered too, for [algorithm.InUseFor].
type denyCache struct{ countercache.Cache[denial] }

// denial is an owner's verdict. Its times count from its arrival, so that a
// client that waits as told has waited long enough. They are in Unix nanoseconds of this node.
type denial struct {
	limit, inUse, retryAt, resetAt int64
	remaining                      int64        // more than 0 if it was too little for an estimate
	reason                         limit.Reason // none, or limit.InUse
}

func newDenyCache(size int) *denyCache { return &denyCache{countercache.New[denial](size)} }

// usesDenyCache reports whether a call may be answered by a remembered denial. A peek asks the owner,
// unless it looks at a block, as every request of a blocked client does.
func usesDenyCache(c *owner.Call) bool {
	return c.Mode == algorithm.Take || c.Mode == algorithm.Peek && c.Rule.IsBlock()
}

// find answers a call into v if it is certain to be denied.
func (d *denyCache) find(now int64, c *owner.Call, v *limit.Verdict) bool {
	if c.Least() != 1 || c.Hold.Kind == algorithm.Resumed {
		return false
	}
	e := d.Get(now, c)
	if e == nil || c.Cost <= e.remaining {
		return false
	}
	*v = limit.Verdict{
		Source: limit.SourceDenyCache, Reason: e.reason, Limit: e.limit, Remaining: e.remaining, InUse: e.inUse,
		ResetAfter: countercache.Left(e.resetAt, now),
	}
	if e.reason == limit.NoReason {
		v.RetryAfter = time.Duration(e.retryAt - now)
	}
	return true
}

// add remembers the denial of a call that was sent and answered at the given
// times. The owner decided in between: its wait began at sent or later.
func (d *denyCache) add(sent, received int64, c *owner.Call, v *limit.Verdict) {
	until := sent + int64(min(v.RetryAfter, maxDenial))
	if v.Reason == limit.InUse {
		until = sent + int64(algorithm.InUseFor)
	}
	if c.Least() != 1 || v.Allowed || v.Reason != limit.NoReason && v.Reason != limit.InUse || until <= received {
		return
	}
	d.Put(sent, until, c, denial{v.Limit, v.InUse, received + int64(v.RetryAfter), received + int64(v.ResetAfter), v.Remaining, v.Reason})
}
