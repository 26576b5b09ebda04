package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An invoice job must notice a mistyped rule. But the rules list neither removed rules nor limits in code, so a name
// that they lack is refused only after no counter has accounted for it either.

// needsEvidence reports whether the filter's rule is a mistake unless a counter accounts for it.
func needsEvidence(set *rules.Set, filter *status.CounterFilter) bool {
	if filter.Rule == "" || filter.Partial || filter.Tier == status.EnvoyTier {
		return false
	}
	isOfDomain := func(domain string) bool { return strings.HasPrefix(filter.Rule, domain+"/") }
	if slices.ContainsFunc(set.Domains(), isOfDomain) {
		return false
	}
	for rule := range set.Rules() {
		if filter.MatchesRule(rule.Tier, rule.Name) {
			return false
		}
	}
	return true
}

// accountsForRule reports whether a counter shows that the filter's rule exists.
func accountsForRule(filter *status.CounterFilter, entry *owner.Entry) bool {
	c, ok := match.ParseCounter(entry.Name)
	return ok && c.Name == filter.Rule && (filter.Tier == "" || filter.Tier == limit.CallerTier && c.Tier == limit.CallerTier)
}

func unknownRule(filter *status.CounterFilter) error {
	if filter.Tier != "" && filter.Tier != limit.CallerTier {
		return &limit.InputError{Field: "rule", Problem: fmt.Sprintf("%.64q is not a rule of the tier %q", filter.Rule, filter.Tier)}
	}
	const problem = "%.64q is unknown: no rule and no counter has this name; check its spelling, or whether a limit in code was used in this period or the last"
	return &limit.InputError{Field: "rule", Problem: fmt.Sprintf(problem, filter.Rule)}
}
