package owner

import "github.com/ringlimit/ringlimit/internal/algorithm"

// RuleOf returns the rule that a counter was last used with, or nil if the table does not have the counter.
func (t *Table) RuleOf(partition int, id ID) *algorithm.Rule {
	if !t.has(partition) {
		return nil
	}
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	at, found := p.find(id)
	if !found {
		return nil
	}
	return t.rules.at(at.slot().rule.number())
}

// PaymentsName returns the name of the payments counter of a global limit's counter.
func (t *Table) PaymentsName(id ID) []byte { return t.paymentsOf(&account{id: id}).Counter }
