package owner

import (
	"runtime"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
)

// A region is in debt when it has charged more than its share of a global limit, for example because the limit
// was lowered. It pays by borrowing the excess and reporting it as spent, and records the payment in a receipt.
// internal/region/DESIGN.md has the reasons.

// Debts is what a table needs to pay debts to other regions.
type Debts struct {
	// Share returns the region's current share of a counter's rule, or nil if the rule is not global. counted is
	// a rule that the counter was used with. grace is how far the region may exceed its share without a debt,
	// because the other regions still leave it the share of an earlier list. Share is called under a partition's lock.
	Share func(now int64, counter []byte, counted *algorithm.Rule) (share *algorithm.Rule, grace int64)
	// Replicate, if not nil, is called with each charge of a receipt. No lock is held.
	Replicate func(*Call)
}

// SetDebts must be called before the table is used. Without it, a counter's share is the rule of its latest call.
func (t *Table) SetDebts(d Debts) { t.borrowing.debts = d }

// balance compares a counter with its region's share.
type balance struct {
	excess    int64 // charged beyond the share; negative if the share has room
	committed int64 // held by running requests, or lent
	covered   int64 // counted by the other regions already
}

// overdrawn is by how much the region would exceed its share if all committed units were charged.
func (b balance) overdrawn() int64 { return b.excess + b.committed }

// need is how many borrowed units the region must keep, for its debt and for holds beyond its share.
func (b balance) need() int64 { return max(0, b.overdrawn()-b.covered) }

// debt is how many charged units no region counts against its share.
func (b balance) debt() int64 { return max(0, b.excess-b.covered) }

// ownBalance returns a counter's balance, without what other regions cover.
func (t *Table) ownBalance(p *partition, now int64, id ID, share *algorithm.Rule) balance {
	at, found := p.find(id)
	if !found {
		return balance{excess: -share.Capacity()}
	}
	committed := t.lent(p, at.slot(), now) + p.inUse(id) // first, because it charges loans that have ended
	return balance{excess: t.used(p, at.slot(), now, share) - share.Capacity(), committed: committed}
}

// balance returns the balance of an account's counter.
func (t *Table) balance(p *partition, now int64, a *account, share *algorithm.Rule) balance {
	b := t.ownBalance(p, now, a.id, share)
	if b.overdrawn() > 0 {
		b.covered = min(max(0, b.excess), a.grace) + t.paid(p, now, a, share)
	}
	return b
}

func (t *Table) used(p *partition, s *slot, now int64, share *algorithm.Rule) int64 {
	rule := t.rules.at(s.rule.number())
	return share.Used(rule, p.state(s, rule), now)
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
// new owner has borrowed or claimed them.
const handOverTime = 3 * time.Second

// payDebt pays as much of an account's debt as it has borrowed, and tells the account how much it still needs.
// It returns the charge of the receipt, or nil.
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
	if t.ownBalance(p, now, a.id, a.Rule()).overdrawn() <= 0 || !t.updateShare(now, a) {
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
	return t.chargeReceipt(p, now, a, paid+forfeited)
}

// updateShare gives an account the current share of its rule. It reports false if the rule is no longer global.
func (t *Table) updateShare(now int64, a *account) bool {
	if t.borrowing.debts.Share == nil {
		return true
	}
	share, grace := t.borrowing.debts.Share(now, a.Counter(), a.Rule())
	if share == nil {
		return false
	}
	a.SetRule(now, share)
	a.grace = grace
	return true
}

// AuditAgain has the next Audit look at all counters, because shares or lenders have changed.
func (t *Table) AuditAgain() {
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		p.audited = false
		p.mu.Unlock()
	}
}

// Audit opens accounts for the counters that exceed their shares, so that their debts are paid even if no request
// comes. It looks only at partitions that have come to this node since the last call, unless AuditAgain was called.
func (t *Table) Audit(now int64) {
	if t.borrowing.debts.Share == nil || len(t.lenders()) == 0 {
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
	share, _ := t.borrowing.debts.Share(now, counter, t.rules.at(s.rule.number()))
	if share == nil || !share.IsPart() {
		return
	}
	if p.accounts[s.id] == nil && t.ownBalance(p, now, s.id, share).overdrawn() <= 0 {
		return
	}
	if a := t.open(p, now, &Call{ID: s.id, Charge: algorithm.Charge{Counter: counter, Rule: share}}); a != nil {
		a.SetRule(now, share)
		t.wake(p, a, now)
	}
}

// claimed is how many units of a counter other regions have used or hold, and have not been able to borrow yet.
// They count as used, but are never charged. The claims are not added up, because the old and the new owner of a
// counter make the same claim.
func (ls loans) claimed(now int64) (units int64) {
	for i := range ls {
		if now < ls[i].claimEnds {
			units = max(units, ls[i].claim)
		}
	}
	return units
}

// setClaim records what the borrower still lacks after the reply to r.
func (l *loan) setClaim(now int64, rule *algorithm.Rule, r *borrow.Request) {
	l.claim = 0
	if l.region {
		l.claim = max(0, r.Owed-(l.right-r.Right))
	}
	l.claimEnds = l.until
	if left, fixed := rule.WindowLeft(now); fixed {
		l.claimEnds = min(l.until, now+int64(left))
	}
}
