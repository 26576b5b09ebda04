package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// peekAndCompareUsage returns a peek for the audit, and checks that a report of usage agrees with it. Every
// pair does this, so usage needs no row of its own. Envoy's descriptors have no usage.
func (c *testCustomer) peekAndCompareUsage() decision {
	api, ok := c.api.(nodeAPI)
	if !ok {
		return c.peek(c.hosts)
	}
	usage, err := c.pick(c.hosts).Usage(api.ctx, api.request(0))
	if err != nil {
		c.errorf("usage: %v", err)
	}
	peeked := c.peek(c.hosts) // second, because a denied peek makes a region borrow
	for name, v := range peeked.limits {
		i := slices.IndexFunc(usage.Limits, func(l limit.LimitUsage) bool { return l.Rule == name })
		if (i < 0) != v.Rule.Shadow {
			c.errorf("usage must list %q unless it is a shadow: %+v", name, usage)
		}
		if i < 0 {
			continue
		}
		l := usage.Limits[i]
		differs := max(l.Remaining-v.Remaining, v.Remaining-l.Remaining) > ledgerRounding
		if differs || l.Limit != v.Limit || l.Regional && !c.pair.global {
			c.errorf("usage is %+v, but a peek has %d of %d left", l, v.Remaining, v.Limit)
		}
	}
	return peeked
}
