package rules

import (
	"iter"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// shortRuleName returns the rule of a raise without its tier, if it is written as lists and metrics show it, such as
// "default/monthly". Any other name stays as it is, because the name of a limit may have a slash too.
func (s *Set) shortRuleName(r Raise) string {
	if !strings.Contains(r.Rule, "/") {
		return r.Rule
	}
	short := r.Rule
	if name, isInCode := strings.CutPrefix(r.Rule, limit.CallerTier+"/"); isInCode && name != "" {
		short = name
	}
	for rule := range s.rulesAround(r) {
		switch r.Rule {
		case rule.Name:
			return r.Rule
		case rule.FullName():
			short = rule.Name
		}
	}
	return short
}

// rulesAround yields the own rules of a raise's customer, and the rules of all tiers and domains.
func (s *Set) rulesAround(r Raise) iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		customer, _ := s.planOf(newRaise(r))
		if customer.exists() {
			for rule := range customer.counting {
				if !yield(rule) {
					return
				}
			}
		}
		for _, e := range s.entities(TierEntity, DomainEntity) {
			for rule := range e.counting {
				if !yield(rule) {
					return
				}
			}
		}
	}
}
