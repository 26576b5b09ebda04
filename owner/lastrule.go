package owner

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// A denial changes nothing, so a counter keeps the rule of its latest charge. After a customer has moved to a lower
// limit, that rule would tell a search that the customer has quota left. So each partition remembers its latest denials
// under other rules.

// maxOtherDenials is how many such denials a partition remembers.
const maxOtherDenials = 8

// An otherDenial is a denial under another rule than the counter's.
type otherDenial struct {
	id      ID
	rule    *algorithm.Rule
	at      int64
	counter counterSummary // at the time of the denial
}

// A counterSummary changes whenever its counter is charged or refunded.
type counterSummary struct {
	rule    algorithm.RuleID
	freshAt int64
	used    int64
}

func (t *Table) summaryOf(p *partition, s *slot, at int64) counterSummary {
	rule := t.rules.at(s.rule.number())
	state := p.state(s, rule)
	return counterSummary{rule: rule.ID(), freshAt: rule.FreshAt(state), used: rule.Used(rule, state, at)}
}

// noteDenyingRule remembers the rule of a call that was denied, if the counter has another rule.
func (t *Table) noteDenyingRule(p *partition, now int64, c *Call) {
	if c.Mode != algorithm.Take {
		return
	}
	at, found := p.find(c.ID)
	if !found {
		return
	}
	p.otherDenials = slices.DeleteFunc(p.otherDenials, func(d otherDenial) bool { return d.id == c.ID })
	if t.rules.at(at.slot().rule.number()).ID() == c.Rule.ID() {
		return
	}
	if len(p.otherDenials) == maxOtherDenials {
		p.otherDenials = slices.Delete(p.otherDenials, 0, 1)
	}
	p.otherDenials = append(p.otherDenials, otherDenial{id: c.ID, rule: c.Rule, at: now, counter: t.summaryOf(p, at.slot(), now)})
}

// lastRule returns the rule of a counter's latest charge, or of a later denial.
func (t *Table) lastRule(p *partition, s *slot) *algorithm.Rule {
	for _, d := range p.otherDenials {
		if d.id == s.id && d.counter == t.summaryOf(p, s, d.at) {
			return d.rule
		}
	}
	return t.rules.at(s.rule.number())
}
