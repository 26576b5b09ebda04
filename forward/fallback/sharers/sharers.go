// Package sharers is internal machinery that counts the nodes that divide a limit under on_failure: local.
//
// A member that disappears may be restarting or cut off, and may have used its share. If the other members
// divided that share among themselves at once, clients would get it twice. So the count rises at once, but
// falls only after a delay.
//
// This package carries no promise of compatibility.
package sharers

import "time"

// Reserved is how long the share of a missing member stays reserved.
const Reserved = 30 * time.Second

// A Count is the largest recent number of members. The zero value is ready to use. A Count is not safe for
// concurrent use. Times are in nanoseconds.
type Count struct {
	members int
	until   map[int]int64 // when each earlier number stops counting
}

// Set records the current number of members, and reports whether it has fallen.
func (c *Count) Set(now int64, members int) (fell bool) {
	fell = members < c.members
	if fell {
		if c.until == nil {
			c.until = map[int]int64{}
		}
		c.until[c.members] = now + int64(Reserved)
	}
	c.members = members
	return fell
}

// At returns the largest number of members during the period of length [Reserved] that ends now.
func (c *Count) At(now int64) int {
	largest := c.members
	for members, until := range c.until {
		if now < until {
			largest = max(largest, members)
		}
	}
	return largest
}
