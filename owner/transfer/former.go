package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/ring"
)

// formerRings has the ring from before each recent series of changes, oldest first. The owners in such a ring
// decide until they have handed their partitions off.
type formerRings []formerRing

type formerRing struct {
	ring  *ring.Ring
	until int64 // when its handoffs should be over, even if they are paced
}

// add records that a ring, which may be nil, was replaced. Within a series of changes, only the first ring is kept.
func (f *formerRings) add(replaced *ring.Ring, now int64, inSeries bool) {
	*f = slices.DeleteFunc(*f, func(r formerRing) bool { return now >= r.until })
	if !inSeries && replaced != nil {
		*f = append(*f, formerRing{ring: replaced})
	}
	if len(*f) > 0 {
		(*f)[len(*f)-1].until = now + ringSettles + LongestPacing
	}
}
