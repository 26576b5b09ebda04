package batch

import (
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// Answer is what one call comes to: a verdict or an error.
type Answer struct {
	Verdict limit.Verdict
	Err     error
}

// Inbox is where one caller waits for the answers to its calls, be it one or many. A reader
// that has answers puts them in, and rings when it has no more of them just then: so the
// caller is woken once for all that came together, and not once for each.
//
// A caller that does not wait for all answers must not use the Inbox again, and leaves it to
// the garbage collector. All methods are safe for concurrent use, and quick: they are called
// under locks.
type Inbox struct {
	// RemindAt, unless it is 0, is when a Batcher rings for a call that has no answer yet, so that the
	// caller needs no timer of its own. The caller sets it before it adds calls.
	RemindAt int64

	bell chan struct{} // capacity 1; a ring may be of an earlier caller

	missing atomic.Int64 // how many answers must still arrive before Ring wakes the caller; it changes under mu

	mu      sync.Mutex
	now     func() int64 // the clock of Gather
	arrived []Arrival
	first   [1]Arrival // room for the caller of one: memory that lies elsewhere would be cold
}

// Arrival is the answer to one call, by the index that Put was given.
type Arrival struct {
	Index int
	Answer
	// At is when the answer arrived, if Gather has kept it from waking the caller. Otherwise it is 0.
	At int64
}

// NewInbox makes an empty one.
func NewInbox() *Inbox {
	b := &Inbox{bell: make(chan struct{}, 1)}
	b.arrived = b.first[:0]
	return b
}

// Put adds an entry for the call of that index. The caller finds the entries in the order in which they were put.
func (b *Inbox) Put(index int, a *Answer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.arrived = append(b.arrived, Arrival{Index: index, Answer: *a})
	switch {
	case b.missing.Load() == 0:
	case a.Err != nil || !a.Verdict.Allowed:
		b.missing.Store(0)
	case b.missing.Add(-1) > 0:
		b.arrived[len(b.arrived)-1].At = b.now()
	}
}

// Gather lets the caller sleep until n answers have arrived, because each wake-up may cost a thread switch.
// An error, a denial or a reminder still wakes the caller at once. The effect ends with the next Take.
func (b *Inbox) Gather(n int, now func() int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.arrived) == 0 {
		b.now = now
		b.missing.Store(int64(n))
	}
}

// Ring wakes the caller, unless it is gathering more answers.
func (b *Inbox) Ring() {
	if b.missing.Load() == 0 {
		b.wake()
	}
}

func (b *Inbox) wake() { timing.Signal(b.bell) }

// Rung receives after a Ring, and perhaps after one that was for an earlier caller.
func (b *Inbox) Rung() <-chan struct{} { return b.bell }

// Take returns what has arrived, in exchange for empty room for what comes next.
func (b *Inbox) Take(room []Arrival) []Arrival {
	b.mu.Lock()
	defer b.mu.Unlock()
	arrived := b.arrived
	b.arrived = room
	if b.missing.Load() > 0 {
		b.missing.Store(0)
	}
	return arrived
}

// TakeOne takes the answer to the only call of its caller, if it has arrived.
func (b *Inbox) TakeOne(v *limit.Verdict) (ok bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.arrived) == 0 {
		return false, nil
	}
	a := &b.arrived[0]
	*v, err = a.Verdict, a.Err
	b.arrived = b.arrived[:0]
	return true, err
}
