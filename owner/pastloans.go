package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A copy of a counter counts lent units as used, so the copy stays higher than the counter after a loan is returned.
// A mark has to allow for that difference. Otherwise it would mistake the copy for a separate history, and would not
// apply its refunds to the copy. So a holder remembers its loans for as long as such a copy can matter.

const pastLoanBytes = 96 // an entry of partition.pastLoans, in a map that has just grown

// lentAmount is how much of a counter was lent at one time, and when the copies from that time have expired.
type lentAmount struct{ units, until int64 }

// pastLoans has the largest amount that was lent of a counter, and the largest amount since then. The second
// replaces the first when the first expires.
type pastLoans struct{ largest, next lentAmount }

// most returns the largest amount that a copy may still count.
func (l pastLoans) most(now int64) int64 {
	switch {
	case now < l.largest.until:
		return l.largest.units
	case now < l.next.until:
		return l.next.units
	}
	return 0
}

func (l pastLoans) add(now int64, lent lentAmount) pastLoans {
	if now >= l.largest.until {
		l = pastLoans{largest: l.next}
	}
	if lent.units >= l.most(now) {
		return pastLoans{largest: lent}
	}
	l.next = lentAmount{max(l.next.units, lent.units), lent.until}
	return l
}

// noteLoans records how many units of a counter are lent now. If memory is full, it only updates existing entries.
func (t *Table) noteLoans(p *partition, id ID, rule *algorithm.Rule, now, lent int64) {
	if lent == 0 || t.marking.off {
		return
	}
	past, found := p.pastLoans.m[id]
	if !found && !p.memory.reserve(pastLoanBytes, withinBound) {
		return
	}
	// The loan lasts up to HeirHolds, a replica may hold it just as long, and the charge then counts for two windows.
	lasts := 2 * (rule.HeirHolds() + min(rule.Cycle(), limit.MaxWindow/2))
	p.pastLoans.set(id, past.add(now, lentAmount{lent, now + int64(lasts)}))
}

// expirePastLoans forgets the loans of a counter if no copy can count them any more.
func (t *Table) expirePastLoans(p *partition, id ID, now int64) {
	if p.pastLoans.m != nil && p.pastLoans.m[id].most(now) == 0 {
		t.dropPastLoans(p, id)
	}
}

func (t *Table) dropPastLoans(p *partition, id ID) {
	if _, found := p.pastLoans.m[id]; !found {
		return
	}
	p.pastLoans.delete(id)
	p.memory.add(-pastLoanBytes)
}

func (t *Table) dropAllPastLoans(p *partition) {
	p.memory.add(-pastLoanBytes * int64(len(p.pastLoans.m)))
	p.pastLoans.clear()
}
