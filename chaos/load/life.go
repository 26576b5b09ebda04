package load

import (
	"math"
	"sync/atomic"
)

// Life is that of a process in which requests run, or of the load. They end with it, and at that very moment,
// however late their goroutines hear of it. Safe for concurrent use.
type Life struct {
	until atomic.Int64 // on the history's clock
	over  chan struct{}
}

// NewLife begins one.
func NewLife() *Life {
	l := &Life{over: make(chan struct{})}
	l.until.Store(math.MaxInt64)
	return l
}

// End ends it. The first call counts.
func (l *Life) End(at int64) {
	if l.until.CompareAndSwap(math.MaxInt64, at) {
		close(l.over)
	}
}

func (l *Life) ended() bool { return l.until.Load() != math.MaxInt64 }
