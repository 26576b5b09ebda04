package rules

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// Releases up to 0.8.0 count a customer's quota separately in each tier. This file translates between their names of
// counters and the shared names.

// underTier returns a tier's FormerCounters with legacy names.
func (s *Set) underTier(list []FormerCounter, tier string) (legacy []FormerCounter) {
	for _, f := range list {
		f.From, f.To = counter.Name(f.From).Legacy(tier), s.unjoined(f.To, tier).Legacy(tier)
		if !bytes.Equal(f.From, f.To) {
			legacy = append(legacy, f)
		}
	}
	return legacy
}

// unjoined returns the stem that a tier's quota would have if it had not joined a `counter`. It returns any other
// stem as it is.
func (s *Set) unjoined(stem counter.Name, tierName string) counter.Name {
	tier := s.tiers[tierName]
	if !tier.exists() {
		return stem
	}
	for _, r := range tier.rules {
		if r.isJoinedQuota() && r.shared.Stem == string(stem) {
			return []byte(r.shared.QuotaStem)
		}
	}
	return stem
}

// withSharedQuotas returns FormerCounters that lead to a quota's shared name instead of its legacy name.
func (s *Set) withSharedQuotas(list []FormerCounter) (current []FormerCounter) {
	for _, f := range list {
		shared := s.sharedQuotaName(f.To)
		if shared != nil {
			f.To = shared
		}
		current = append(current, f)
	}
	return current
}

// CurrentName returns the name that the rules make for a counter that may have a legacy name, and that was counted
// under the given limit. It leaves the key as it is.
func (s *Set) CurrentName(name counter.Name, spec *limit.Spec) counter.Name {
	shared := s.sharedQuotaName(name)
	if shared != nil {
		return shared
	}
	return name.WithPeriod(spec)
}

// IsOutdated reports whether a converted cluster counts under another name than this stored one.
func (s *Set) IsOutdated(name counter.Name) bool {
	return name.IsOutdated() || s.sharedQuotaName(name) != nil
}

// sharedQuotaName returns the name of a customer's quota for its legacy name. It returns nil for any other name, and for
// a name that checks still charge as a [FormerCounter].
func (s *Set) sharedQuotaName(name counter.Name) counter.Name {
	ordinary, _ := name.CutPreflight()
	p := name.Cut()
	tier := s.tiers[string(p.Tier)]
	if !tier.exists() || s.former.hasFormerName(ordinary) {
		return nil
	}
	for _, r := range tier.rules {
		if r.shared == nil || r.rulePart != string(p.RulePart()) {
			continue
		}
		if r.shared.IsQuota {
			return name.WithStem(r.shared.Stem)
		}
		for _, f := range s.former.tiers[tier.tierName()] { // the rule may have got its `counter` during the upgrade
			legacy := counter.Name(f.From).Legacy(tier.tierName())
			if !bytes.Equal(legacy, f.From) && bytes.HasPrefix(ordinary, legacy) {
				return name.WithStem(string(f.From))
			}
		}
		if r.shared.Name == r.name && r.shared.QuotaStem != "" { // a joined quota gets its `counter` without a former name
			return name.WithStem(r.shared.Stem)
		}
	}
	return nil
}
