package rules

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/preflight"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// Releases up to 0.8.0 count a customer's quota separately in each tier. This file translates between their names of
// counters and the shared names.

// underTier returns a tier's FormerCounters with legacy names.
func (s *Set) underTier(list []FormerCounter, tier string) (legacy []FormerCounter) {
	rename := func(prefix []byte) []byte {
		renamed, differs := countername.AppendLegacy(nil, prefix, tier)
		if !differs {
			return prefix
		}
		return renamed
	}
	for _, f := range list {
		f.From, f.To = rename(f.From), rename(s.unjoined(f.To, tier))
		if !bytes.Equal(f.From, f.To) {
			legacy = append(legacy, f)
		}
	}
	return legacy
}

// unjoined returns the prefix that a tier's quota would have if it had not joined a `counter`. It returns any other
// prefix as it is.
func (s *Set) unjoined(prefix []byte, tierName string) []byte {
	tier := s.tiers[tierName]
	if !tier.exists() {
		return prefix
	}
	for _, r := range tier.rules {
		if r.isJoinedQuota() && r.shared.prefix == string(prefix) {
			return []byte(r.shared.quotaPrefix)
		}
	}
	return prefix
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
func (s *Set) CurrentName(counter []byte, spec *limit.Spec) []byte {
	shared := s.sharedQuotaName(counter)
	if shared != nil {
		return shared
	}
	return countername.WithPeriod(counter, spec)
}

// IsOutdated reports whether a converted cluster counts under another name than this stored one.
func (s *Set) IsOutdated(counter []byte) bool {
	return countername.IsOutdated(counter) || s.sharedQuotaName(counter) != nil
}

// sharedQuotaName returns the name of a customer's quota for its legacy name. It returns nil for any other name, and for
// a name that checks still charge as a [FormerCounter].
func (s *Set) sharedQuotaName(counter []byte) []byte {
	name, _ := preflight.CutCounter(counter)
	tierName, rest, _ := cutPart(name)
	tier := s.tiers[tierName]
	if !tier.exists() || s.former.hasFormerName(name) {
		return nil
	}
	for _, r := range tier.rules {
		values, found := bytes.CutPrefix(rest, []byte(r.nameParts))
		if !found || r.shared == nil {
			continue
		}
		marker := counter[:len(counter)-len(name)]
		if r.isSharedQuota() {
			return slices.Concat(marker, []byte(r.shared.prefix), values)
		}
		for _, f := range s.former.tiers[tierName] { // the rule may have got its `counter` during the upgrade
			legacy, isQuota := countername.AppendLegacy(nil, f.From, tierName)
			if isQuota && bytes.HasPrefix(name, legacy) {
				return slices.Concat(marker, f.From, values)
			}
		}
		if r.shared.name == r.name && r.shared.quotaPrefix != "" { // a joined quota gets its `counter` without a former name
			return slices.Concat(marker, []byte(r.shared.prefix), values)
		}
	}
	return nil
}
