package node

import (
	"fmt"
	"strings"
	"time"
)

// An amount is a number of units that is known to lie between two bounds. The bounds are equal unless the
// documentation allows several outcomes.
type amount struct{ least, most int64 }

func exactly(units int64) amount { return amount{units, units} }

// A ledgerEntry is a request or a refund, as the perfect counter sees it.
type ledgerEntry struct {
	what    string
	began   time.Time
	counts  amount // while a call runs, the units that it holds
	cost    int64  // the true cost of an admitted call
	late    bool   // it may have been charged after the end of the window in which it began
	early   bool   // it may have been charged to a fixed window that ended late
	mayLose bool   // it may have been charged on the losing side of a partition

	// The other fields are for calls that hold something.
	decision
	holder   *fleetMember
	running  bool
	held     int64
	endsAt   time.Time
	settling bool // a settle has failed, and may have taken effect nevertheless
	unsure   bool // the hold may still exist after its call has ended
}

// A ledger is the perfect counter of one key.
type ledger struct {
	fleet   *fleet
	pair    *featurePair
	entries []*ledgerEntry
}

func (l *ledger) add(e *ledgerEntry) *ledgerEntry {
	e.early = l.windowMayEndLate()
	l.entries = append(l.entries, e)
	return e
}

// windowMayEndLate reports whether a charge may now fall into a fixed window that ends late.
func (l *ledger) windowMayEndLate() bool {
	return l.fleet.windowStretched.Load() && l.fleet.disturbed()
}

// split reports whether two sides may be serving.
func (l *ledger) split() bool { return l.fleet.event.splits && l.fleet.disturbed() }

// failing reports whether messages may get lost.
func (l *ledger) failing() bool { return l.fleet.event.fails && l.fleet.disturbed() }

// refundMayBeUndone reports whether a node that is cut off, now or soon, may miss a refund that is made now.
func (l *ledger) refundMayBeUndone() bool {
	return l.fleet.event.undoesRefunds && !l.fleet.quiet.Load()
}

// mayBeLost reports whether a failure may have removed a hold without charging it.
func (l *ledger) mayBeLost(e *ledgerEntry) bool { return e.holder.failed.Load() || l.split() }

// mayHaveEnded reports whether a node that left may have charged what a hold held. A hold with an id belongs to the
// caller, and ends only when no node is left.
func (l *ledger) mayHaveEnded(e *ledgerEntry) bool {
	return e.holder.left.Load() && (e.id == "" || l.fleet.event.stopsAll)
}

// surelyHolds reports whether a call's hold must still exist.
func (l *ledger) surelyHolds(e *ledgerEntry) bool {
	return e.running && !e.settling && !l.mayBeLost(e) && !l.mayHaveEnded(e)
}

// fromLastWindow reports whether a window has ended since an entry began.
func (l *ledger) fromLastWindow(e *ledgerEntry) bool {
	return e.began.Before(l.fleet.windowEnd) && !time.Now().Before(l.fleet.windowEnd)
}

// mayReportLate reports whether borrowed units that are spent now may fall into the lender's next window. The lender
// charges them when they are reported, which takes up to a second.
func (l *ledger) mayReportLate() bool {
	return l.pair.global && (time.Until(l.fleet.windowEnd) <= time.Second || l.fleet.event.fails)
}

// used returns the units that are charged or held in the rule costRules[i].
func (l *ledger) used(i int) amount {
	var sum amount
	for _, e := range l.entries {
		counts := e.counts
		switch {
		case e.mayLose || e.running && l.mayBeLost(e):
			counts.least = min(counts.least, 0)
		case e.running && !l.surelyHolds(e):
			counts.least = min(counts.least, e.cost)
		}
		if l.pair.windowEnds(i) && (l.fromLastWindow(e) || e.early) {
			paidLate := l.pair.global && l.fleet.debtsPaidLate.Load()
			if !e.late && !e.early && !e.running && !paidLate {
				continue
			}
			counts = amount{min(counts.least, 0), max(counts.most, 0)}
		}
		sum.least += counts.least
		sum.most += counts.most
	}
	return amount{max(0, sum.least-l.mayForget(i)), sum.most + l.mayWaste() + l.mayUndo(i)}
}

// ledgerRounding covers the fraction of a unit that refills during a run, in each region.
const ledgerRounding = 2

// mayForget returns the units that a failed owner may not have replicated.
func (l *ledger) mayForget(i int) int64 {
	if l.fleet.event.fails && l.fleet.begun.Load() && l.pair.durability == "auto" {
		return ledgerRounding + quotaOf(i, fullQuota)/100
	}
	return ledgerRounding
}

// mayUndo returns the refunded units that a failed owner may not have replicated.
func (l *ledger) mayUndo(i int) int64 {
	if !l.pair.refunds && !l.pair.several {
		return 0
	}
	return l.mayForget(i) - ledgerRounding
}

// mayWaste returns the units of leases that may count as used although nobody has used them.
func (l *ledger) mayWaste() int64 {
	if !l.pair.leases {
		return ledgerRounding
	}
	leases := int64(0)
	if !l.fleet.quiet.Load() {
		leases++ // not yet returned
	}
	if l.fleet.begun.Load() {
		leases += l.fleet.event.moves
	}
	return ledgerRounding + leases*l.fleet.largestQuota.Load()/50
}

// slots returns the number of calls that have a slot.
func (l *ledger) slots() amount {
	var sum amount
	for _, e := range l.entries {
		if l.surelyHolds(e) {
			sum.least++
		}
		if e.running || e.unsure {
			sum.most++
		}
	}
	return sum
}

// othersHold reports whether a running call surely holds units of the current window.
func (l *ledger) othersHold() bool {
	for _, e := range l.entries {
		if l.surelyHolds(e) && e.held > 0 && !l.fromLastWindow(e) && !e.early {
			return true
		}
	}
	return false
}

// String lists the entries, for the message of a failure.
func (l *ledger) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v with durability %s; the window ends at %v; the event hits node-%d",
		l.pair.algorithms, l.pair.durability, l.fleet.windowEnd.Sub(l.fleet.start), l.fleet.victim)
	for _, e := range l.entries {
		fmt.Fprintf(&text, "\n%8v counts %v: %s", e.began.Sub(l.fleet.start), e.counts, e.what)
	}
	return text.String()
}
