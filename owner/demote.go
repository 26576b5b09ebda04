package owner

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// demote turns a partition that another node has taken over into a replica. The caller drops its holds.
// Accounts need no step here, because they return what they have borrowed in every phase but Holding.
func (t *Table) demote(p *partition) {
	var unreplicated []ID
	p.walk(0, func(_ *segment, s *slot) bool {
		s.rule &^= firsthand | handedOff
		if t.rules.at(s.rule.number()).Durability == limit.DurabilityNone {
			unreplicated = append(unreplicated, s.id)
		}
		return true
	})
	// No batch would update these counters, so they would keep denying requests after a reset.
	for _, id := range unreplicated {
		at, _ := p.find(id)
		p.setLoans(id, nil)
		t.drop(p, at)
	}
	for id, ls := range p.loans {
		at, _ := p.find(id)
		p.setLoans(id, ls.asInherited(t.rules.at(at.slot().rule.number())))
	}
	t.dropAllPastLoans(p)
}

// asInherited returns the loans as a replica has them: their units stay held, but no borrower can renew them.
// It reuses ls.
func (ls loans) asInherited(rule *algorithm.Rule) loans {
	for i, l := range ls {
		ls[i] = loan{lease: inherited, right: l.right - l.spent, until: l.until, region: rule.Scope == limit.ScopeGlobal}
	}
	return slices.DeleteFunc(ls, func(l loan) bool { return l.right == 0 })
}
