package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/ring"
)

// formerRings has the rings that were replaced recently, oldest first. The owners in such a ring decide
// until they have handed their partitions off.
type formerRings []formerRing

type formerRing struct {
	ring  *ring.Ring
	until int64 // when its handoffs should be over, even if they are paced
}

// keptFormerRings is enough for the rolling restart of several nodes within one paced handoff.
const keptFormerRings = 16

// add records that a ring, which may be nil, was replaced. If there are too many rings, it keeps the oldest and the
// newest, whose owners are the most likely to hold a partition.
func (f *formerRings) add(replaced *ring.Ring, now int64) {
	*f = slices.DeleteFunc(*f, func(r formerRing) bool { return now >= r.until })
	if replaced == nil {
		return
	}
	if len(*f) == keptFormerRings {
		*f = slices.Delete(*f, keptFormerRings/2, keptFormerRings/2+1)
	}
	*f = append(*f, formerRing{replaced, now + ringSettles + LongestPacing})
}
