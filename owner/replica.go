package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Refuses answers a Take or a Peek into v if the counter, as this table has it, does not allow
// it. The table need not hold the partition: what it has may be a replica, or counters that it
// could not be asked for a while. An earlier state of a counter is never stricter than the
// present one, so what it refuses the owner would refuse. Refunds are the exception, until they
// have reached the replica.
func (t *Table) Refuses(now int64, c *Call, v *limit.Verdict) bool {
	if !t.has(c.Partition) {
		return false
	}
	p := &t.partitions[c.Partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return copyRefuses(t, p, now, c, v)
}

// copyRefuses is Refuses for a caller that has locked the partition.
func copyRefuses(t *Table, p *partition, now int64, c *Call, v *limit.Verdict) bool {
	at, found := p.find(c.ID)
	if !found {
		return false
	}
	s := at.slot()
	now = max(now, p.floor)
	held := t.lent(p, s, now)
	rule, peek := t.rules.at(s.rule.number()), c.Charge
	peek.Mode, peek.Cost = algorithm.Peek, c.Least()
	state := p.state(s, rule)
	if rule != c.Rule && rule.ID() != c.Rule.ID() {
		c.Rule.ApplyCarried(rule, &peek, &state, v, now)
	} else {
		rule.Apply(&peek, &state, v, now)
	}
	c.Rule.BesideLent(v, now, peek.Cost, held)
	return !v.Allowed
}
