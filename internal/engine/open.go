package engine

import (
	"sync"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// mostOpenBytes bounds the memory of the requests that a node keeps open.
	mostOpenBytes = 32 << 20
	// An open request takes about this much, without its texts.
	bytesPerRequest = 4 << 10
	bytesPerPart    = 1 << 10 // for each check, and for each limit
	bytesPerText    = 64
)

// openBytes estimates the memory that a request takes while it is open.
func openBytes(checks []limit.Request, members []member) int {
	total := bytesPerRequest + bytesPerPart*(len(checks)+len(members))
	for i := range checks {
		c := &checks[i]
		total += len(c.Key) + len(c.Client) + len(c.Route) + len(c.Tier)
		for name, value := range c.Attributes {
			total += bytesPerText + len(name) + len(value)
		}
	}
	for i := range members {
		total += len(members[i].Counter)
	}
	return total
}

// OpenRequests has the requests that a node keeps open, and wakes them. It implements owner.Waker. The zero value is
// ready to use, and safe for concurrent use.
type OpenRequests struct {
	mu       sync.Mutex
	bells    map[uint64]chan struct{} // by waiter
	bytes    int
	hasEnded bool
}

// enter returns the channel that wakes a request of that size, or nil if the request cannot stay open. Unless the
// result is nil, the caller must call leave. A waiter has only one open request, so a copied ticket gets no second one.
func (o *OpenRequests) enter(waiter uint64, bytes int) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hasEnded || o.bytes+bytes > mostOpenBytes || o.bells[waiter] != nil {
		return nil
	}
	if o.bells == nil {
		o.bells = map[uint64]chan struct{}{}
	}
	bell := make(chan struct{}, 1) // a wake-up may overtake the answer to the peek
	o.bells[waiter] = bell
	o.bytes += bytes
	return bell
}

func (o *OpenRequests) leave(waiter uint64, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.bells, waiter)
	o.bytes -= bytes
}

// Wake makes the waiter's open request peek again.
func (o *OpenRequests) Wake(waiter uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	timing.Signal(o.bells[waiter])
}

// WakeAll makes all open requests peek again, which brings their claims to any new owners.
func (o *OpenRequests) WakeAll() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, bell := range o.bells {
		timing.Signal(bell)
	}
}

// End answers the open requests with "ask again", and keeps no more requests open. Their claims stay.
func (o *OpenRequests) End() {
	o.mu.Lock()
	o.hasEnded = true
	o.mu.Unlock()
	o.WakeAll()
}

func (o *OpenRequests) isOver() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.hasEnded
}
