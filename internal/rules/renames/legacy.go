package renames

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/counter"
)

// Releases up to 0.8.0 count a customer's quota separately in each tier. This file translates between their names of
// counters and the shared names.

// underTier returns a tier's former names with legacy names.
func (s Renames) underTier(list []Former, tier string) (legacy []Former) {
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
func (s Renames) unjoined(stem counter.Name, tierName string) counter.Name {
	for _, shared := range s.Tiers.SharedCounters(tierName) {
		if shared.IsJoined && shared.Stem == string(stem) {
			return []byte(shared.QuotaStem)
		}
	}
	return stem
}

// withSharedQuotas returns former names that lead to a quota's shared name instead of its legacy name.
func (s Renames) withSharedQuotas(list []Former) (current []Former) {
	for _, f := range list {
		shared := s.SharedQuotaName(f.To)
		if shared != nil {
			f.To = shared
		}
		current = append(current, f)
	}
	return current
}

// IsOutdated reports whether a converted cluster counts under another name than this stored one.
func (s Renames) IsOutdated(name counter.Name) bool {
	return name.IsOutdated() || s.SharedQuotaName(name) != nil
}

// SharedQuotaName returns the name of a customer's quota for its legacy name. It returns nil for any other name, and for
// a name that checks still charge as a [Former].
func (s Renames) SharedQuotaName(name counter.Name) counter.Name {
	ordinary, _ := name.CutPreflight()
	p := name.Cut()
	tier := string(p.Tier)
	if s.hasFormerName(ordinary) {
		return nil
	}
	for _, shared := range s.Tiers.SharedCounters(tier) {
		if shared.RulePart != string(p.RulePart()) {
			continue
		}
		if shared.IsQuota {
			return name.WithStem(shared.Stem)
		}
		for _, f := range s.tiers[tier] { // the rule may have got its `counter` during the upgrade
			legacy := counter.Name(f.From).Legacy(tier)
			if !bytes.Equal(legacy, f.From) && bytes.HasPrefix(ordinary, legacy) {
				return name.WithStem(string(f.From))
			}
		}
		if shared.Name == string(p.Rule) && shared.QuotaStem != "" { // a joined quota gets its `counter` without a former name
			return name.WithStem(shared.Stem)
		}
	}
	return nil
}
