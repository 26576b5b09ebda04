package owner

import (
	"math"
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
)

// loan is a lease as its lender sees it.
type loan struct {
	lease, number uint64
	spent, right  int64
	until         int64 // then what is not reported counts as spent
	region        bool  // the borrower is another region

	arrears, arrearsEnd int64 // see loans.arrears
}

// inherited is the lease of the loan that stands for all that other nodes have lent of a counter. Its
// borrowers cannot report here, and may go on spending until their leases end.
const inherited = 0

// loans are those of one counter.
type loans []loan

func (ls loans) held() (units int64) {
	for i := range ls {
		units += ls[i].right - ls[i].spent
	}
	return units
}

// Lend charges what a borrower has spent of the counter of c, takes back what it does not need, and lends
// it more if it can. The error is ErrNotHolder or ErrFull.
func (t *Table) Lend(now int64, c *Call, r *borrow.Request) (borrow.Reply, error) {
	if !t.has(c.Partition) {
		return borrow.Reply{}, ErrNotHolder
	}
	p := &t.partitions[c.Partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != Holding || now > t.until.Load() {
		return borrow.Reply{}, ErrNotHolder
	}
	now = max(now, p.floor)
	switch _, found := p.find(c.ID); {
	case found:
	case r.Right > 0 || !r.Region: // for a node, the next check that is admitted makes the counter
		return borrow.Reply{Unknown: r.Right > 0}, nil
	case c.Rule.Capacity() == 0:
		return borrow.Reply{RetryAfter: c.Rule.Cycle()}, nil
	}
	s, err := t.slotFor(p, now, c, withinBound)
	if err != nil {
		return borrow.Reply{}, err
	}
	return t.renew(p, s, now, c, r), nil
}

// renew is Lend for a counter that exists.
func (t *Table) renew(p *partition, s *slot, now int64, c *Call, r *borrow.Request) borrow.Reply {
	ls := t.current(p, s, now)
	i := slices.IndexFunc(ls, func(l loan) bool { return l.lease == r.Lease })
	if i < 0 && r.Right == 0 {
		i, ls = len(ls), append(ls, loan{lease: r.Lease, region: r.Region})
	}
	if i < 0 || r.Lease == inherited || !ls[i].precedes(r) {
		return borrow.Reply{Unknown: true}
	}
	l, tick := &ls[i], c.Rule.LeaseTick()
	spent := r.Spent - l.spent
	if l.region {
		tick = c.Rule.RegionTick()
	} else if c.Rule.IsPart() && spent > 0 {
		spent -= t.spendBorrowed(p, now, c, spent, t.peekOne(p, s, now, c.Rule).Remaining-ls.held())
	}
	t.chargeOnLine(p, s, now, now, p.ownLine(s), func() { t.chargeLent(p, s, now, spent) })
	l.number, l.spent, l.right = r.Number, r.Spent, r.Right

	v := t.peekOne(p, s, now, c.Rule)
	l.arrears = 0
	if l.region && l.right > l.spent && ls.held()+t.used(p, s, now, c.Rule) > c.Rule.Capacity() {
		return borrow.Reply{Unknown: true} // this region's part has shrunk: the lease runs out
	}
	if r.Owed == 0 { // a region that owes units is served first
		c.Rule.BesideLent(&v, now, 1, ls.arrears(now))
	}
	l.until = now + algorithm.LeaseTicks*int64(tick)
	if old := t.rules.at(s.rule.number()); l.region && old.Algorithm == c.Rule.Algorithm && old.Window == c.Rule.Window && v.Remaining > ls.held() {
		t.carry(p, s, now, c.Rule) // no check of this region may come to do it
	}
	passesWaiters := !l.region && p.claims.m[c.ID] != nil
	if t.rules.at(s.rule.number()).ID() == c.Rule.ID() && !passesWaiters { // under another rule, it might not fit when it is spent
		l.right += ls.more(l, c.Rule, r, max(0, v.Remaining-t.tallies().unreported(p, now, c.ID)))
	}
	t.noteLoans(p, c.ID, c.Rule, now, ls.held())
	l.setArrears(now, c.Rule, r)
	c.Rule.BesideLent(&v, now, 1, ls.held())
	reply := borrow.Reply{Right: l.right, Free: v.Remaining, RetryAfter: v.RetryAfter, ResetAfter: v.ResetAfter}
	if l.right == 0 && l.arrears == 0 || l.right == l.spent && r.Want == 0 {
		ls = slices.Delete(ls, i, i+1)
	}
	p.setLoans(c.ID, ls)
	return reply
}

// peekOne returns the verdict of a Peek of one unit, beside what requests hold, and whatever is lent.
func (t *Table) peekOne(p *partition, s *slot, now int64, rule *algorithm.Rule) (v limit.Verdict) {
	t.decideSlot(p, now, s, &Call{Charge: algorithm.Charge{Rule: rule, Cost: 1, Mode: algorithm.Peek}}, &v)
	rule.BesideHeld(&v, 1, p.inUse(s.id))
	return v
}

// carry brings a counter under a rule that would admit something of it.
func (t *Table) carry(p *partition, s *slot, now int64, to *algorithm.Rule) {
	if old := t.rules.at(s.rule.number()); old.ID() != to.ID() {
		t.saveTotal(p, s, now)
		state, log := to.Carry(old, p.state(s, old), now), logOf(s, old)
		t.relabel(p, s, now, to)
		p.keep(s, log, to, &state)
		t.noteCarry(p, s, now, old)
	}
}

// precedes reports whether r is later than all that was said about the loan, and fits it.
func (l *loan) precedes(r *borrow.Request) bool {
	return l.number < r.Number && l.spent <= r.Spent && r.Spent <= r.Right && r.Right <= l.right && l.region == r.Region
}

// more returns how much l gets on top of what it has left, of a counter that the algorithm leaves so much
// room. A region may have half of what is free, on top of what its requests hold. No node gets over twice an equal
// part of what is lendable to nodes, so that each has some.
func (ls loans) more(l *loan, rule *algorithm.Rule, r *borrow.Request, room int64) int64 {
	has, want := l.right-l.spent, r.Want
	if l.region {
		spare := max(0, has-r.Held)
		return max(0, min(want-has, (room-ls.held()+spare+1)/2-spare))
	}
	var nodes, theirs int64
	for i := range ls {
		if units := ls[i].right - ls[i].spent; ls[i].region {
			room -= units
		} else {
			nodes, theirs = nodes+1, theirs+units
		}
	}
	lendable := rule.Lendable(room)
	more := min(want-has, 2*lendable/nodes-has, lendable-theirs)
	if has+more < algorithm.MinLease {
		return 0
	}
	return max(0, more)
}

// current returns the loans of a counter that have not ended. The others are charged as of their end.
func (t *Table) current(p *partition, s *slot, now int64) loans {
	ls := p.loans[s.id]
	if !slices.ContainsFunc(ls, func(l loan) bool { return l.until <= now }) {
		return ls
	}
	ended, last := p.remove(s.id, func(l loan) bool { return l.until <= now && l.region && l.lease != inherited })
	t.chargeLent(p, s, max(last, p.floor), ended)
	ended, last = p.remove(s.id, func(l loan) bool { return l.until <= now })
	if ended > 0 { // nobody has reported these units, and every heir of the loan charges them
		t.leaveLine(p, s, max(last, p.floor))
	}
	t.settle(p, s, max(last, p.floor), ended)
	return p.loans[s.id]
}

// remove drops loans of a counter, and returns what they held and when the last of them ends.
func (p *partition) remove(id ID, which func(loan) bool) (held, until int64) {
	p.setLoans(id, slices.DeleteFunc(p.loans[id], func(l loan) bool {
		if !which(l) {
			return false
		}
		held, until = held+l.right-l.spent, max(until, l.until)
		return true
	}))
	return held, until
}

func (p *partition) setLoans(id ID, ls loans) {
	if len(ls) > 0 {
		if p.loans == nil {
			p.loans = map[ID]loans{}
		}
		p.loans[id] = ls
	} else if delete(p.loans, id); len(p.loans) == 0 {
		p.loans = nil
	}
}

// lent is how much of a counter is lent.
func (t *Table) lent(p *partition, s *slot, now int64) int64 {
	if p.loans == nil {
		return 0
	}
	return t.current(p, s, now).held()
}

// settle charges units that were held, under the counter's own rule.
func (t *Table) settle(p *partition, s *slot, now, units int64) {
	t.saveTotal(p, s, now)
	rule := t.rules.at(s.rule.number())
	before := t.quotaUsed(p, s, now)
	state := p.state(s, rule)
	rule.Settle(&state, now, units)
	p.keep(s, logOf(s, rule), rule, &state)
	t.noteSpending(p, s, now, before)
}

// chargeLent is settle for units that were lent. A region's part records them even if a hold has
// overdrawn it meanwhile, so that they become a debt.
func (t *Table) chargeLent(p *partition, s *slot, now, units int64) {
	if t.rules.at(s.rule.number()).IsPart() {
		t.spend(p, s, now, algorithm.Held{}, units)
	} else {
		t.settle(p, s, now, units)
	}
}

// A counter travels with what is lent of it charged, so that copies merge as any others do, and disks
// lose nothing. But a borrower may spend a unit later than that, and a charge that is
// too early ends too early. So the receiver takes the units out again, and holds them for as long as a lease can last.

// withHeld returns a copy of a state in which so many units more are charged.
func withHeld(rule *algorithm.Rule, state algorithm.State, now, held int64) algorithm.State {
	state.Log = slices.Clone(state.Log)
	if rule.IsPart() { // as in chargeLent
		return rule.Spend(state, now, algorithm.Held{}, held)
	}
	rule.Settle(&state, now, held)
	return state
}

// chargeInherited charges what the receiver of a counter holds for the borrowers of others, so that its
// state can be merged. It returns how much that is, and until when it was to be held.
func (t *Table) chargeInherited(p *partition, s *slot, now int64) (held, until int64) {
	if t.lent(p, s, now) == 0 {
		return 0, 0
	}
	held, until = p.remove(s.id, func(l loan) bool { return l.lease == inherited || p.phase != Holding })
	if held > 0 {
		t.leaveLine(p, s, now)
	}
	t.chargeLent(p, s, now, held)
	return held, until
}

// inherit holds units that the state of a counter has as charged.
func (t *Table) inherit(p *partition, s *slot, now, held, until int64) {
	rule := t.rules.at(s.rule.number())
	state, _ := rule.Refund(p.state(s, rule), now, held)
	p.keep(s, logOf(s, rule), rule, &state)
	t.withdrawEvents(p, s, now) // chargeInherited has charged the units only for the merge
	p.setLoans(s.id, append(p.loans[s.id], loan{lease: inherited, right: held, until: until, region: rule.Scope == limit.ScopeGlobal}))
}

// trimInherited follows inherit, which has added so many units to the inherited loan. A copy may bring an owner its
// own loans back. A region never lends more than its part, so the units that do not fit are counted twice, and must
// not become arrears at other regions. The loans together still cover those of either copy.
func (t *Table) trimInherited(p *partition, s *slot, now, added int64) {
	part := t.rules.at(s.rule.number())
	if !part.IsPart() {
		return
	}
	ls := p.loans[s.id]
	last := len(ls) - 1
	excess := t.used(p, s, now, part) + ls.held() - part.Capacity()
	ls[last].right -= max(0, min(excess, added, ls[:last].held()))
}

// trimCopy keeps a merge from counting this node's loans twice. A copy from a disk records lent units as ordinary
// charges. If the copy's usage plus the current loans exceeds the region's part, trimCopy removes the excess from
// the copy. A copy that exceeds the part on its own shows a real debt, and is returned unchanged.
func (t *Table) trimCopy(p *partition, s *slot, now int64, rule *algorithm.Rule, state algorithm.State) algorithm.State {
	part := t.rules.at(s.rule.number())
	if !part.IsPart() || part.Used(rule, state, now) > part.Capacity() {
		return state
	}
	fits := max(0, part.Capacity()-p.loans[s.id].held())
	excess := part.Used(rule, state, now) - fits
	if excess <= 0 {
		return state
	}
	state, _ = rule.Refund(state, now, excess)
	if rule.Algorithm != limit.SlidingWindowCounter {
		return state
	}
	// The loans may be in the previous window, where a unit weighs less than 1. Find the least refund that is enough.
	refundPrevious := func(units int) algorithm.State {
		trimmed := state
		rule.Apply(&algorithm.Charge{Mode: algorithm.Refund, Cost: int64(units), Age: rule.Window}, &trimmed, new(limit.Verdict), now)
		return trimmed
	}
	enough := func(units int) bool { return part.Used(rule, refundPrevious(units), now) <= fits }
	return refundPrevious(sort.Search(int(min(max(state.B, state.C), math.MaxInt)), enough))
}
