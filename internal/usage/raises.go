package usage

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// addRaises adds the raises that have not ended, of the client under any of its names, its account and its address.
func (v *View) addRaises(found *status.Lookup, set *rules.Set, names []limit.Request) {
	if v.cfg.Raise == nil {
		return
	}
	for _, req := range names {
		for _, r := range set.Raises().OfCustomer(set.CustomerOf(&req)) {
			if raise, isActive := v.cfg.Raise(r.Name()); isActive {
				found.Raises = appendNew(found.Raises, raise)
			}
		}
	}
}

// addRaisesForEveryone adds the raises for everyone of the lookup's limits in code.
func (v *View) addRaisesForEveryone(found *status.Lookup) {
	for _, l := range found.Limits {
		if v.cfg.Raise == nil || l.Origin != status.OriginCode || !l.CanRaise {
			continue
		}
		if raise, isActive := v.cfg.Raise(rules.Raise{Everyone: true, Rule: l.Raise.Rule}.Name()); isActive {
			found.Raises = appendNew(found.Raises, raise)
		}
	}
}

// withoutRaise returns a counter's rule as it was before a raise, because the raise may have changed or ended since.
func withoutRaise(rule *algorithm.Rule) *algorithm.Rule {
	if !rule.Nominal.Valid || rule.Limit == limit.MaxLimit { // no raise is that high, so the rule only counts
		return rule
	}
	return nominalRule(rule)
}

// nominalRule returns a rule that enforces the nominal numbers of the given rule.
func nominalRule(rule *algorithm.Rule) *algorithm.Rule {
	spec := rule.Spec
	spec.Limit = rule.Nominal.Limit
	if !algorithm.OnlyCounts(rule.Spec) {
		spec.Burst = rule.Nominal.Burst
	}
	spec.Nominal = limit.Nominal{}
	nominal, err := rule.WithSpec(spec)
	if err != nil {
		return rule
	}
	return nominal
}
