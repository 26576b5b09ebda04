package owner

import (
	"runtime"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
)

// A region is in debt when it has charged more than its part of a global limit, for example because the limit
// was lowered. It pays by borrowing the excess and reporting it as spent, and records that in a payments counter.
// internal/region/DESIGN.md has the reasons.

// Debts is what a table needs to pay debts to other regions.
type Debts struct {
	// Part returns the region's current part of a counter's rule, or nil if the rule is not global. counted is
	// a rule that the counter was used with. grace is how far the region may exceed its part without a debt,
	// because the other regions still leave it the part of an earlier list. Part is called under a partition's lock.
	Part func(now int64, counter []byte, counted *algorithm.Rule) (part *algorithm.Rule, grace int64)
	// Replicate, if not nil, is called with each charge of a payments counter. No lock is held.
	Replicate func(*Call)
}

// SetDebts must be called before the table is used. Without it, a counter's part is the rule of its latest call.
func (t *Table) SetDebts(d Debts) { t.borrowing.debts = d }

// balance compares a counter with its region's part.
type balance struct {
	excess    int64 // charged beyond the part; negative if the part has room
	committed int64 // held by running requests, or lent
	covered   int64 // counted by the other regions already
}

// overdrawn is by how much the region would exceed its part if all committed units were charged.
func (b balance) overdrawn() int64 { return b.excess + b.committed }

// need is how many borrowed units the region must keep, for its debt and for holds beyond its part.
func (b balance) need() int64 { return max(0, b.overdrawn()-b.covered) }

// debt is how many charged units no region counts against its part.
func (b balance) debt() int64 { return max(0, b.excess-b.covered) }

// ownBalance returns a counter's balance, without what other regions cover.
func (t *Table) ownBalance(p *partition, now int64, id ID, part *algorithm.Rule) balance {
	at, found := p.find(id)
	if !found {
		return balance{excess: -part.Capacity()}
	}
	committed := t.lent(p, at.slot(), now) + p.inUse(id) // first, because it charges loans that have ended
	return balance{excess: t.used(p, at.slot(), now, part) - part.Capacity(), committed: committed}
}

// balance returns the balance of an account's counter.
func (t *Table) balance(p *partition, now int64, a *account, part *algorithm.Rule) balance {
	b := t.ownBalance(p, now, a.id, part)
	if b.overdrawn() > 0 {
		b.covered = min(max(0, b.excess), a.grace) + t.paid(p, now, a, part)
	}
	return b
}

func (t *Table) used(p *partition, s *slot, now int64, part *algorithm.Rule) int64 {
	rule := t.rules.at(s.rule.number())
	return part.Used(rule, p.state(s, rule), now)
}

// allowOverdraft brings a counter under a rule that can record a charge of so many units.
func (t *Table) allowOverdraft(p *partition, s *slot, now, units int64) {
	rule := t.rules.at(s.rule.number())
	if !rule.IsPart() {
		return
	}
	used := t.used(p, s, now, rule)
	if used+units <= 2*rule.Capacity() {
		return
	}
	wider := rule.WithOverdraft()
	t.carry(p, s, now, wider)
	t.spend(p, s, now, algorithm.Held{}, used-t.used(p, s, now, wider)) // a carried bucket is at most empty
}

// watchDebt has the counter's account look at its balance at once if borrowed units do not cover it.
func (t *Table) watchDebt(p *partition, now int64, c *Call) {
	if t.ownBalance(p, now, c.ID, c.Rule).overdrawn() <= 0 {
		return
	}
	a := t.open(p, now, c)
	if a == nil {
		p.audited = p.audited && len(t.lenders()) == 0 // a new lender starts an audit anyway
		return
	}
	b := t.balance(p, now, a, c.Rule)
	a.SetNeed(b.need())
	if b.debt() > 0 || b.need() > a.Left(now) {
		t.wake(p, a, now)
	}
}

// handOverTime is how long an account keeps units for holds after its counter has left this node. By then the
// new owner has borrowed them, or has them as arrears.
const handOverTime = 3 * time.Second

// payDebt pays as much of an account's debt as it has borrowed, and tells the account how much it still needs.
// It returns the charge of the payments counter, or nil.
func (t *Table) payDebt(p *partition, now int64, a *account) *Call {
	forfeited := a.Forfeited(now)
	if p.phase != Holding || now > t.until.Load() {
		if now-a.ownedAt > int64(handOverTime) {
			a.SetNeed(0)
		}
		return nil
	}
	a.ownedAt = now
	now = max(now, p.floor)
	if t.ownBalance(p, now, a.id, a.Rule()).overdrawn() <= 0 || !t.updatePart(now, a) {
		a.SetNeed(0)
		return nil
	}
	b := t.balance(p, now, a, a.Rule())
	forfeited = min(forfeited, b.need()) // the lenders have charged these units
	b.covered += forfeited
	paid := min(b.debt(), a.Left(now))
	b.covered += paid
	a.Spend(now, paid)
	a.SetNeed(b.need())
	return t.chargePayments(p, now, a, paid+forfeited)
}

// updatePart gives an account the current part of its rule. It reports false if the rule is no longer global.
func (t *Table) updatePart(now int64, a *account) bool {
	if t.borrowing.debts.Part == nil {
		return true
	}
	part, grace := t.borrowing.debts.Part(now, a.Counter(), a.Rule())
	if part == nil {
		return false
	}
	a.SetRule(now, part)
	a.grace = grace
	return true
}

// AuditAgain has the next Audit look at all counters, because parts or lenders have changed.
func (t *Table) AuditAgain() {
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		p.audited = false
		p.mu.Unlock()
	}
}

// Audit opens accounts for the counters that exceed their parts, so that their debts are paid even if no request
// comes. It looks only at partitions that have come to this node since the last call, unless AuditAgain was called.
func (t *Table) Audit(now int64) {
	if t.borrowing.debts.Part == nil || len(t.lenders()) == 0 {
		return
	}
	for i := range t.partitions {
		p := &t.partitions[i]
		for from, done := uint64(0), false; !done; {
			from, done = t.auditStep(p, now, from)
		}
	}
}

// auditSlots is how many counters an audit looks at under one hold of a partition's lock.
const auditSlots = 64

// auditStep looks at the next counters of a partition. It returns where to go on, or that it is done.
func (t *Table) auditStep(p *partition, now int64, from uint64) (next uint64, done bool) {
	if from > 0 {
		runtime.Gosched() // checks that wait for the lock go first
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding || from == 0 && p.audited {
		return 0, true
	}
	if t.Accounts() >= MaxAccounts*3/4 { // the rest is for counters that are in use
		p.audited = false
		return 0, true
	}
	if from == 0 {
		p.audited = true
	}
	seen := 0
	return p.walk(from, func(seg *segment, s *slot) bool {
		t.audit(p, max(now, p.floor), s, t.prefixes.nameOf(seg, s))
		seen++
		return seen < auditSlots
	})
}

func (t *Table) audit(p *partition, now int64, s *slot, counter []byte) {
	part, _ := t.borrowing.debts.Part(now, counter, t.rules.at(s.rule.number()))
	if part == nil || !part.IsPart() {
		return
	}
	if p.accounts[s.id] == nil && t.ownBalance(p, now, s.id, part).overdrawn() <= 0 {
		return
	}
	if a := t.open(p, now, &Call{ID: s.id, Charge: algorithm.Charge{Counter: counter, Rule: part}}); a != nil {
		a.SetRule(now, part)
		t.wake(p, a, now)
	}
}

// arrears is how many units of a counter other regions have used or hold, and have not been able to borrow yet.
// They count as used, but are never charged. They are not added up, because the old and the new owner of a
// counter have the same arrears.
func (ls loans) arrears(now int64) (units int64) {
	for i := range ls {
		if now < ls[i].arrearsEnd {
			units = max(units, ls[i].arrears)
		}
	}
	return units
}

// setArrears records what the borrower still lacks after the reply to r.
func (l *loan) setArrears(now int64, rule *algorithm.Rule, r *borrow.Request) {
	l.arrears = 0
	if l.region {
		l.arrears = max(0, r.Owed-(l.right-r.Right))
	}
	l.arrearsEnd = l.until
	if left, fixed := rule.WindowLeft(now); fixed {
		l.arrearsEnd = min(l.until, now+int64(left))
	}
}
