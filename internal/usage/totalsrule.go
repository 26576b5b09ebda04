package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An invoice job must notice a mistyped rule. But the rules list neither removed rules nor limits in code, so a name
// that they lack is refused only after no counter has accounted for it either.

// needsEvidence reports whether the filter's rule is a mistake unless a counter accounts for it.
func needsEvidence(set *rules.Set, filter *status.CounterFilter) bool {
	if filter.Rule == "" || filter.Partial || filter.Tier == limit.CallerTier || filter.Tier == status.EnvoyTier {
		return false
	}
	isOfDomain := func(domain string) bool { return strings.HasPrefix(filter.Rule, domain+"/") }
	if slices.ContainsFunc(set.Domains(), isOfDomain) {
		return false
	}
	hasTotals := false
	for rule := range set.Rules() {
		if filter.MatchesRule(rule.Tier, rule.Name) {
			return false
		}
		hasTotals = hasTotals || rule.HasTotals()
	}
	return hasTotals || filter.Tier != "" // otherwise the cluster can bill only from limits in code
}

// accountsForRule reports whether a counter shows that the filter's rule exists, or may exist. A program that sends one
// limit may have others that nobody has used.
func accountsForRule(filter *status.CounterFilter, entry *owner.Entry) bool {
	c, ok := rules.ParseCounter(entry.Name)
	return ok && filter.Tier == "" && (c.Name == filter.Rule || c.Tier == limit.CallerTier)
}

func unknownRule(filter *status.CounterFilter) error {
	if filter.Tier != "" {
		return &limit.InputError{Field: "rule", Problem: fmt.Sprintf("%.64q is not a rule of the tier %q", filter.Rule, filter.Tier)}
	}
	const problem = "%.64q is unknown: no rule and no counter has this name; for a limit in code, also give the tier %q"
	return &limit.InputError{Field: "rule", Problem: fmt.Sprintf(problem, filter.Rule, limit.CallerTier)}
}
