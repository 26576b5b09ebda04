package lease

import (
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/owner"
)

// A counter is busy when a node that does not own it has had busyChecks of it in one busyPeriod: 160 a second.
const (
	busyChecks = 8
	busyPeriod = 50 * time.Millisecond
)

// detector finds busy counters in constant memory. Each word counts the checks of one counter in one
// period: above the count it has a mark of both. Counters that share a word push each other out, and
// checks that come at once may count as one. Then a busy counter is found a little later.
type detector [1024]atomic.Uint64

const countMask = 0xff

// note counts a check, and reports whether its counter has just become busy.
func (d *detector) note(now int64, id owner.ID) bool {
	word := &d[id.Lo%uint64(len(d))]
	tag := (id.Hi ^ uint64(now/int64(busyPeriod))<<8) &^ countMask
	seen := word.Load()
	if seen&^countMask != tag {
		seen = tag
	}
	if seen&countMask == busyChecks {
		return false
	}
	word.Store(seen + 1)
	return (seen+1)&countMask == busyChecks
}
