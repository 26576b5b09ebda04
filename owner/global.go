package owner

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// The counter of a global rule counts this region's part. When that runs short, an account beside it borrows
// from the other regions. Accounts stay with the node: when a partition moves they give back what they have.

// MaxAccounts is how many counters a table borrows for at once. The others have their region's part.
const MaxAccounts = 1 << 16

// borrowing is what the accounts of all partitions share.
type borrowing struct {
	lenders  atomic.Pointer[[]borrow.Lender]
	accounts atomic.Int64
	sooner   chan struct{}
	debts    Debts
}

// account is an Account, and when it is to be looked at.
type account struct {
	*borrow.Account
	next int64

	id       ID
	payments *Call // see paymentsOf
	grace    int64 // see Debts.Part
	ownedAt  int64 // when this node was last seen to decide for the counter
}

// SetLenders says which regions can be asked. The table keeps the slice.
func (t *Table) SetLenders(lenders []borrow.Lender) {
	before := t.borrowing.lenders.Swap(&lenders)
	isNew := func(l borrow.Lender) bool {
		return !slices.ContainsFunc(*before, func(old borrow.Lender) bool { return old.Name == l.Name })
	}
	if slices.ContainsFunc(lenders, isNew) {
		t.AuditAgain() // it may be able to pay debts that no account remembers
	}
}

func (t *Table) lenders() []borrow.Lender { return *t.borrowing.lenders.Load() }

// Accounts is for how many counters the table borrows from other regions.
func (t *Table) Accounts() int { return int(t.borrowing.accounts.Load()) }

// decidePart answers a call by the region's part and by what it has borrowed.
func (t *Table) decidePart(p *partition, now int64, c *Call, v *limit.Verdict) error {
	own := *c
	if c.Mode != algorithm.Refund {
		own = c.asPeek()
	} else if a := p.accounts[c.ID]; a != nil && c.Kind() == KindReset {
		a.ForgetDemand()
		t.schedule(p, a, now)
	} else if a != nil { // as when another limit has just refused the request
		own.Cost -= a.Return(now-int64(c.Age), c.Cost)
	}
	_ = t.decideOwn(p, now, &own, v) // only a Take can fail
	if c.Mode != algorithm.Refund {
		c.Rule.BesideLent(v, now, c.Cost, p.loans[c.ID].arrears(now))
	}
	free, borrowed := v.Remaining, t.spare(p, now, c)
	v.Remaining += borrowed
	switch {
	case c.Mode == algorithm.Refund || c.Cost < 1 || c.Cost > c.Rule.LargestCost():
		return nil
	case c.Cost > v.Remaining:
		t.refusePart(p, now, c, c.Cost, v)
		return nil
	}
	v.Allowed, v.Reason, v.RetryAfter = true, limit.NoReason, 0
	if c.Mode == algorithm.Peek {
		return nil
	}
	own.Mode = algorithm.Take
	if own.Cost -= t.spendBorrowed(p, now, c, c.Cost, free-c.Cost); own.Cost > 0 {
		if err := t.decideOwn(p, now, &own, v); err != nil {
			return err
		}
	}
	v.Remaining = free + borrowed - c.Cost
	return nil
}

// spare is how many borrowed units of a counter are not needed for its debt or its holds.
func (t *Table) spare(p *partition, now int64, c *Call) int64 {
	a := p.accounts[c.ID]
	if a == nil || a.Left(now) == 0 {
		return 0
	}
	return max(0, a.Left(now)-t.balance(p, now, a, c.Rule).need())
}

// refusePart completes a refusal, which a Peek may be: that is all that a group asks before it is refused.
func (t *Table) refusePart(p *partition, now int64, c *Call, units int64, v *limit.Verdict) {
	heldBack := v.Reason == limit.InUse || v.InUse > 0 && t.fitsWithoutHolds(p, now, c)
	if v.Reason != limit.NoReason { // the own part will never do
		v.Reason, v.RetryAfter = limit.NoReason, borrow.Never
	}
	if a := t.note(p, now, c, units, true); a != nil {
		v.RetryAfter = min(v.RetryAfter, a.Refuse(now, units-v.Remaining, t.lenders()))
		t.schedule(p, a, now)
	}
	if heldBack && v.RetryAfter > c.Rule.RegionTick() { // no loan is on its way, but a request may end at any time
		v.Reason, v.RetryAfter = limit.InUse, 0
	}
	if v.RetryAfter == borrow.Never { // a link may be back by then
		v.RetryAfter = time.Second
	}
	v.ResetAfter = max(v.ResetAfter, v.RetryAfter)
}

// fitsWithoutHolds reports whether the region's part and its loans would have room for a call if nothing were held.
func (t *Table) fitsWithoutHolds(p *partition, now int64, c *Call) bool {
	a := p.accounts[c.ID]
	if a == nil {
		return false
	}
	b := t.balance(p, now, a, c.Rule)
	return c.Least() <= a.Left(now)+b.covered-b.overdrawn()+p.inUse(c.ID)
}

// spendBorrowed pays as many of the units as it should by what was borrowed, and returns how many. The own part
// would have so much free if it paid them all.
func (t *Table) spendBorrowed(p *partition, now int64, c *Call, units, free int64) (paid int64) {
	short := borrow.Short(c.Rule, free)
	a := t.note(p, now, c, units, short)
	if a == nil || !short {
		return 0
	}
	paid = min(units, t.spare(p, now, c))
	a.Spend(now, paid)
	t.schedule(p, a, now+int64(borrow.Gathering)) // what is reported cannot be returned if another limit refuses
	return paid
}

// note tells the counter's account of demand, and returns it. A counter that is short gets one if it can.
func (t *Table) note(p *partition, now int64, c *Call, units int64, short bool) *account {
	a := p.accounts[c.ID]
	if a == nil && short {
		a = t.open(p, now, c)
	}
	if a != nil {
		a.Note(now, c.Rule, units, short)
	}
	return a
}

// open returns the counter's account, and opens one if there is none. It returns nil if no region can be asked, or
// if there are too many accounts.
func (t *Table) open(p *partition, now int64, c *Call) *account {
	if a := p.accounts[c.ID]; a != nil {
		return a
	}
	if len(t.lenders()) == 0 || t.Accounts() >= MaxAccounts {
		return nil
	}
	if p.accounts == nil {
		p.accounts = map[ID]*account{}
	}
	a := &account{Account: borrow.NewAccount(c.Counter), next: borrow.Never, id: c.ID}
	a.SetRule(now, c.Rule)
	p.accounts[c.ID] = a
	t.borrowing.accounts.Add(1)
	return a
}

// schedule sees to it that the account is looked at when a request is due, from that time on.
func (t *Table) schedule(p *partition, a *account, from int64) {
	t.wake(p, a, max(from, a.Next(from, t.lenders())))
}

// wake sees to it that the account is looked at by that time.
func (t *Table) wake(p *partition, a *account, at int64) {
	a.next = min(a.next, at)
	if a.next >= p.nextAccount.Load() {
		return
	}
	p.nextAccount.Store(a.next)
	timing.Signal(t.borrowing.sooner)
}

// BorrowSooner receives when Borrowings is to be called before the time that it has returned.
func (t *Table) BorrowSooner() <-chan struct{} { return t.borrowing.sooner }

// Borrowing is a request that is to be sent to another region.
type Borrowing struct {
	borrow.Request
	From borrow.Lender

	partition *partition
	account   *account
}

// Borrowings returns the requests that are due, and when to call it again. Each needs a call of Borrowed.
func (t *Table) Borrowings(now int64) (due []Borrowing, next int64) {
	next = borrow.Never
	var payments []*Call
	for i := range t.partitions {
		p := &t.partitions[i]
		if p.nextAccount.Load() <= now {
			due, payments = t.appendBorrowings(due, payments, p, now)
		}
		next = min(next, p.nextAccount.Load())
	}
	if replicate := t.borrowing.debts.Replicate; replicate != nil {
		for _, c := range payments {
			replicate(c)
		}
	}
	return due, next
}

// appendBorrowings appends the requests of a partition that are due, and the charges of its payments counters.
func (t *Table) appendBorrowings(due []Borrowing, payments []*Call, p *partition, now int64) ([]Borrowing, []*Call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lenders, next := t.lenders(), int64(borrow.Never)
	for id, a := range p.accounts {
		if a.next <= now {
			if p.phase != Holding || t.Accounts() > MaxAccounts*3/4 {
				a.GiveUpReserve(now)
			}
			if c := t.payDebt(p, now, a); c != nil {
				payments = append(payments, c)
			}
			a.Due(now, lenders, func(to borrow.Lender, r borrow.Request) { due = append(due, Borrowing{r, to, p, a}) })
			if a.Over(now) {
				delete(p.accounts, id)
				t.borrowing.accounts.Add(-1)
				continue
			}
			a.next = a.Next(now, lenders)
		}
		next = min(next, a.next)
	}
	p.nextAccount.Store(next)
	return due, payments
}

// Borrowed takes the reply to a request; nil: there is none.
func (t *Table) Borrowed(now int64, b *Borrowing, reply *borrow.Reply) {
	b.partition.mu.Lock()
	defer b.partition.mu.Unlock()
	b.account.Answer(now, b.From, &b.Request, reply)
	t.schedule(b.partition, b.account, now)
	if b.Owed > 0 || b.Held > 0 { // there may be units to pay with
		t.wake(b.partition, b.account, now)
	}
}

// ExpireBorrowed is for a machine that has slept, clock and all: its lenders have gone on.
func (t *Table) ExpireBorrowed() {
	for i := range t.partitions {
		p := &t.partitions[i]
		p.mu.Lock()
		for _, a := range p.accounts {
			a.Expire()
		}
		p.mu.Unlock()
	}
}
