package names

import (
	"net/netip"
	"time"
)

// A Cache makes answers stale, as the resolver of a container platform does. It also keeps an empty answer.
// It is not safe for concurrent use, but a Server asks for one answer at a time.
type Cache struct {
	TTL    time.Duration
	Source func() []netip.Addr

	hosts   []netip.Addr
	expires time.Time
}

// Hosts returns the last answer of the source, unless that answer has expired.
func (c *Cache) Hosts(now time.Time) []netip.Addr {
	if !now.Before(c.expires) {
		c.hosts = c.Source()
		c.expires = now.Add(c.TTL)
	}
	return c.hosts
}
