// Package lease is internal machinery that implements the borrower's side of leases. A node that forwards many
// checks of a counter borrows units from the owner, and allows checks from those units without a hop. It has no
// clock, goroutine or network: times are arguments, in Unix nanoseconds, and package forward carries the requests.
//
//	Take     admits a check from a lease, or notes that it had to take the hop
//	Due      each tick: what was spent, what is given back, and what is wanted
//	Answer   the owner's reply renews the lease
//
// A lease never refuses. Package internal/lease/borrow has what is said, and what may be spent.
// DESIGN.md in this folder has the invariants, and the tests that check them.
//
// This package carries no promise of compatibility.
package lease

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// MaxLeases is how many counters a node borrows of at once.
const MaxLeases = borrow.MaxRequests

// Borrower has the leases of one node. It is safe for concurrent use.
type Borrower struct {
	leases atomic.Pointer[map[owner.ID]*lease] // replaced, never changed
	busy   detector
	sooner func()

	mu sync.Mutex // held to replace leases
}

// NewBorrower makes a Borrower. sooner is called when a request is due before the time that Due has returned.
func NewBorrower(sooner func()) *Borrower {
	b := &Borrower{sooner: sooner}
	b.leases.Store(new(map[owner.ID]*lease))
	return b
}

// Len is how many leases there are.
func (b *Borrower) Len() int { return len(*b.leases.Load()) }

// Take admits a Take of another node's counter into v, if a lease has the units.
func (b *Borrower) Take(now int64, c *owner.Call, v *limit.Verdict) bool {
	if c.Rule.LeaseTick() == 0 || c.Window != 0 && c.Window != c.Rule.Window { // a lease knows only the rule's window
		return false
	}
	l := (*b.leases.Load())[c.ID]
	if l == nil && b.busy.note(now, c.ID) {
		b.add(now, c)
	}
	if l == nil || l.rule.ID() != c.Rule.ID() {
		return false
	}
	taken, due := l.take(now, c.Cost, v)
	if due {
		b.sooner()
	}
	return taken
}

// Return takes back what Take has admitted at that time. If it cannot, the owner was told of it and needs a refund.
func (b *Borrower) Return(taken int64, c *owner.Call) bool {
	l := (*b.leases.Load())[c.ID]
	return l != nil && l.rule.ID() == c.Rule.ID() && l.giveBack(taken, c.Cost)
}

func (b *Borrower) add(now int64, c *owner.Call) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := *b.leases.Load()
	if len(old) >= MaxLeases || old[c.ID] != nil {
		return
	}
	leases := map[owner.ID]*lease{c.ID: newLease(now, c)}
	maps.Copy(leases, old)
	b.leases.Store(&leases)
	b.sooner()
}

// Request is a request that is to be sent to the owner of a counter.
type Request struct {
	borrow.Request
	ID owner.ID // of the counter

	lease *lease
	sent  int64
}

// Due returns the requests that are to be sent now, and when to call it again. Each needs an Answer, or no
// other follows for its lease.
func (b *Borrower) Due(now int64) (due []Request, next int64) {
	next = borrow.Never
	b.dropEnded(now)
	for _, l := range *b.leases.Load() {
		r, isDue, then := l.tick(now)
		if next = min(next, then); isDue {
			due = append(due, r)
		}
	}
	return due, next
}

// End ends all leases, and returns the requests that give their units back.
func (b *Borrower) End(now int64) (last []Request) {
	for _, l := range *b.leases.Load() {
		last = append(last, l.end(now))
	}
	return last
}

func (b *Borrower) dropEnded(now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := *b.leases.Load()
	var leases map[owner.ID]*lease
	for id, l := range old {
		if l.ended(now) {
			if leases == nil {
				leases = maps.Clone(old)
			}
			delete(leases, id)
		}
	}
	if leases != nil {
		b.leases.Store(&leases)
	}
}

// Answer takes the reply to a request; nil: there is none.
func (b *Borrower) Answer(r *Request, reply *borrow.Reply) { r.lease.answer(r, reply) }

// Expire is for a machine that has slept, clock and all: the owners have gone on.
func (b *Borrower) Expire() {
	for _, l := range *b.leases.Load() {
		l.expire()
	}
}
