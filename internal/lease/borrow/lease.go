// Package borrow is internal machinery that defines the messages between borrowers and lenders of units, and
// implements the borrower's side. It has no clock, lock or network: times are arguments, in Unix nanoseconds.
//
//	Lease    what one lender has lent of one counter
//	Account  the leases that a region has of a global limit, and when it asks for more
//
// Nodes borrow from the owner of a counter (package internal/lease), and owners from those of other regions
// (owner/global.go). owner/lease.go has the lender's side, and internal/algorithm/lease.go says why it is exact.
//
// This package carries no promise of compatibility.
package borrow

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// Never is the time of a request that is not due.
const Never = math.MaxInt64

// MaxRequests is how many requests travel together at most.
const MaxRequests = 1024

// Request is what a borrower says about its lease of a counter. It tells a state and not a difference,
// so that one that is lost, doubled or late does no harm. All amounts count from the lease's beginning.
type Request struct {
	Counter []byte // its name; read-only
	Rule    algorithm.RuleID
	Region  bool // the borrower is another region, and Rule is that of the whole limit

	Lease  uint64 // never used for another lease, by any borrower; not 0
	Number uint64 // larger in each request of the lease
	Spent  int64
	Right  int64 // the most that the borrower spends until it has the reply; with 0 it begins a lease
	Want   int64 // how many units it would like to have left; with 0 and none left it ends the lease

	// Only regions set these. They describe the present, not the lease's history.
	Owed int64 // units that the region has used or holds beyond its share and its loans
	Held int64 // units of this lease that running requests count on
}

// Reply is the lender's answer.
type Reply struct {
	// Unknown says that the lease has ended, and all its units count as spent; or that a later
	// request has come before.
	Unknown    bool
	Right      int64         // the most that the borrower may spend
	Free       int64         // what is neither used nor lent
	RetryAfter time.Duration // until something is, if nothing is
	ResetAfter time.Duration
}

// Lease is units that a borrower may spend until some time. The zero Lease has none.
type Lease struct {
	// right − left was spent since the lease began, and the lender was told of reported.
	right, left, reported int64
	until                 int64
	// When units were spent last, and the last of those that the lender was told of.
	spentAt, reportedAt int64

	id, number uint64 // of the lease, and of its latest request
	asking     bool   // the latest request has no answer yet
	renewal    int64  // until when the lease lasts if it gets one
}

// Left is what may be spent now.
func (l *Lease) Left(now int64) int64 {
	if now >= l.until {
		return 0
	}
	return l.left
}

// Spend takes units, of which so many are Left.
func (l *Lease) Spend(now, units int64) { l.left, l.spentAt = l.left-units, max(l.spentAt, now) }

// Return takes back what was spent at that time, unless it may have been reported. Then it would cancel the
// units of a later check, whose use would stand on an earlier charge, which ends too soon.
func (l *Lease) Return(spent, units int64) bool {
	if spent <= l.reportedAt || l.unreported() < units {
		return false
	}
	l.left += units
	return true
}

func (l *Lease) unreported() int64 { return l.right - l.left - l.reported }

// Asking reports whether the latest request still needs its Answer.
func (l *Lease) Asking() bool { return l.asking }

// Over reports whether the lender has nothing more to hear or to say, unless it is asked for units.
func (l *Lease) Over(now int64) bool { return !l.asking && now >= l.until }

// Expire is for a borrower whose clock has stood still. Nothing is spent until a later request has its reply.
func (l *Lease) Expire() { l.until, l.asking = 0, false }

// giveUp gives up what is left beyond keep, and what the latest request may bring. The next request tells the lender.
func (l *Lease) giveUp(keep int64) {
	l.right -= l.left - keep
	l.left = keep
	l.asking = false
}

// Request returns the amounts of the next request. It gives up what is left beyond keep before it says so: the
// lender may lend that to others at once.
func (l *Lease) Request(now, keep, want int64, tick time.Duration) Request {
	if l.id == 0 {
		l.id = rand.Uint64() | 1
	}
	back := max(0, l.left-keep)
	l.right, l.left = l.right-back, l.left-back
	l.reported, l.reportedAt, l.asking = l.right-l.left, l.spentAt, true
	l.number++
	// The lender counts the time from when the request came. Its clock may be faster by a thousandth.
	lasts := algorithm.LeaseTicks * int64(tick)
	l.renewal = now + lasts - lasts/1000
	return Request{Lease: l.id, Number: l.number, Spent: l.reported, Right: l.right, Want: want}
}

// Answer takes the reply to a request; nil: there is none. It reports false for all but the latest request: the
// reply to an earlier one may name units that were given back since.
func (l *Lease) Answer(r *Request, reply *Reply) bool {
	if r.Number != l.number || !l.asking {
		return false
	}
	l.asking = false
	switch {
	case reply == nil:
	case reply.Unknown || r.Want == 0 && r.Spent == r.Right: // the lender has closed it
		l.close()
	default:
		l.left += reply.Right - l.right
		l.right, l.until = reply.Right, l.renewal
	}
	return true
}

// close has the next request begin another lease.
func (l *Lease) close() { l.id, l.right, l.left, l.reported, l.until = 0, 0, 0, 0, 0 }
