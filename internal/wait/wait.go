// Package wait has a caller wait until its request is admitted. Nodes and clients share it.
package wait

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// counterKey has the fields of a request that select its counters.
type counterKey struct {
	key, route, tier, attributes string
	ip                           netip.Addr
	limit                        limit.CallerLimit
}

func counterKeyOf(req *limit.Request) counterKey {
	k := counterKey{key: req.Key, ip: req.IP}
	if req.Limit != nil {
		k.limit = *req.Limit
		k.limit.Estimate = 0
		return k
	}
	k.route, k.tier = req.Route, req.Tier
	if len(req.Attributes) > 0 {
		k.attributes = fmt.Sprintf("%q", req.Attributes) // sorted by name
	}
	return k
}

// Advance lets time pass for a verdict, and for its limits, which must be the caller's alone.
func Advance(v *limit.Verdict, d time.Duration) {
	v.Delay = max(v.Delay-d, 0)
	v.ResetAfter = max(v.ResetAfter-d, 0)
	limits := v.Limits()
	for i := range limits {
		Advance(&limits[i], d)
	}
}
