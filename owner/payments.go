package owner

import (
	"encoding/binary"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// A payments counter counts the units that other regions were charged for a counter's excess. Refunding them to the counter
// might not last, because some failures undo a refund, and the next owner would then pay again. A
// payments counter is an ordinary counter in the same partition, so it moves, is replicated and is stored with its counter.

// paymentsOf returns a call that names the payments counter of an account's counter.
func (t *Table) paymentsOf(a *account) *Call {
	if a.payments != nil {
		return a.payments
	}
	name := binary.BigEndian.AppendUint64([]byte(counter.PaymentsPrefix), a.id.Hi)
	name = binary.BigEndian.AppendUint64(name, a.id.Lo)
	partitions := uint64(len(t.partitions))
	c := &Call{ID: ID{a.id.Hi, ^a.id.Lo}, Partition: int(a.id.Hi % partitions), Charge: algorithm.Charge{Counter: name}}
	for suffix := uint64(0); t.seed != nil; suffix++ { // until the name falls into the counter's partition
		c.Counter = binary.AppendUvarint(c.Counter[:len(name)], suffix)
		c.ID = t.seed.ID(c.Counter)
		if c.ID.Hi%partitions == a.id.Hi%partitions {
			break
		}
	}
	a.payments = c
	return c
}

// paid returns how many units of an account's payments counter still count.
func (t *Table) paid(p *partition, now int64, a *account, part *algorithm.Rule) int64 {
	at, found := p.find(t.paymentsOf(a).ID)
	if !found {
		return 0
	}
	return t.used(p, at.slot(), now, part)
}

// chargePayments adds units to an account's payments counter, and returns the charge, or nil if there is none. The
// payments counter has the rule of its counter, so that both forget their charges at the same rate.
func (t *Table) chargePayments(p *partition, now int64, a *account, units int64) *Call {
	at, found := p.find(a.id)
	if !found || units == 0 {
		return nil
	}
	c := *t.paymentsOf(a)
	c.Rule = t.rules.at(at.slot().rule.number()).WithOverdraft()
	c.Cost = units
	s, err := t.slotFor(p, now, &c, beyondBound)
	if err != nil { // the cluster has a new seed, and this partition is about to be emptied
		return nil
	}
	t.carry(p, s, now, c.Rule)
	t.spend(p, s, now, algorithm.Held{}, units)
	return &c
}

// trimPayments drops the part of a payments counter that covers nothing any more. It must not cover a later request,
// because the lenders forget their charges before that request's charge ends. In a fixed window, all charges end
// together.
func (t *Table) trimPayments(p *partition, now int64, c *Call) {
	if c.Rule.Algorithm == limit.FixedWindow {
		return
	}
	overdrawn := t.ownBalance(p, now, c.ID, c.Rule).overdrawn()
	a := p.accounts[c.ID]
	if a == nil {
		if overdrawn+c.Cost <= 0 { // the call fits into the part, and finding a payments counter takes many hashes
			return
		}
		a = &account{id: c.ID} // a payments counter outlasts the account that paid
	}
	at, found := p.find(t.paymentsOf(a).ID)
	if !found {
		return
	}
	s := at.slot()
	surplus := t.used(p, s, now, c.Rule) - max(0, overdrawn)
	if surplus > 0 {
		rule := t.rules.at(s.rule.number())
		state, _ := rule.Refund(p.state(s, rule), now, surplus)
		p.keep(s, logOf(s, rule), rule, &state)
	}
}
