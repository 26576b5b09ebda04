package holds

import (
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/hold"
)

const (
	// starvedRepeatEvery is how often a starved node repeats a report while no repeat is answered.
	starvedRepeatEvery = 5 * time.Millisecond
	// repeatsPerAnswer is how many more repeats each answer allows.
	repeatsPerAnswer = 2
)

// A repeatBudget limits how many fallback reports a node repeats while it is short of CPU time. It is safe for
// concurrent use.
//
// Such a node cannot deliver hundreds of reports within one deadline. If it repeated them all at once, they would all
// time out again, and it would have no time left for checks. So it starts with a few, and sends more as they are
// answered, like TCP's slow start.
type repeatBudget struct {
	takenAt atomic.Int64
	answers atomic.Int64 // since takenAt
}

// answered records that an owner has answered a repeat in time.
func (b *repeatBudget) answered() { b.answers.Add(1) }

// take returns how many reports may be repeated now.
func (b *repeatBudget) take(now int64) int {
	elapsed := time.Duration(now - b.takenAt.Swap(now))
	answers := int(b.answers.Swap(0))
	byTime := int(min(elapsed, hold.TendEvery) / starvedRepeatEvery)
	return max(1, byTime) + repeatsPerAnswer*answers
}
