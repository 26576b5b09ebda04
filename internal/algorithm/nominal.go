package algorithm

import "github.com/ringlimit/ringlimit/limit"

// WithNominal returns a rule that decides like r, and has the given nominal numbers.
func (r *Rule) WithNominal(n limit.Nominal) *Rule {
	spec := r.Spec
	spec.Nominal = n
	return r.withSpec(spec)
}

// WithoutNominal returns a rule that only counts without its nominal numbers. Only the result's Spec and ID are reliable.
//
// Counters are replicated, handed off and saved under this rule. A raised rule keeps its nominal numbers, because
// nothing else tells a lookup the limit in code after the raise has ended.
func (r *Rule) WithoutNominal() *Rule {
	if r.compiled().withoutNominal != nil {
		return r.compiled().withoutNominal
	}
	return r
}

// autoDurabilityFlag is the nominal burst of a rule that only counts, and whose [limit.DurabilityAuto] applies to its
// nominal limit. Such a rule has [limit.DurabilitySync] in its Spec. That is the form in which nodes send it.
const autoDurabilityFlag = 1

// OnlyCounts reports whether the caller compares the count with the nominal limit, because Limit is never reached.
func OnlyCounts(s limit.Spec) bool {
	return s.Nominal.Valid && s.Limit == limit.MaxLimit && s.Algorithm == limit.FixedWindow
}

// CountingToward returns r for a caller that compares the count with its own limit. [limit.DurabilityAuto] then applies to
// that limit.
func (r *Rule) CountingToward(maxUnits int64) *Rule {
	spec := r.Spec
	spec.Nominal = limit.Nominal{Valid: true, Limit: maxUnits}
	if spec.Durability == limit.DurabilityAuto {
		spec.Durability = limit.DurabilitySync
		spec.Nominal.Burst = autoDurabilityFlag
	}
	return r.withSpec(spec)
}

// ProtectsNominal reports whether [limit.DurabilityAuto] applies to the nominal limit, in place of the Spec's own Durability.
func ProtectsNominal(s limit.Spec) bool {
	return OnlyCounts(s) && s.Nominal.Burst == autoDurabilityFlag
}

// protectedSpec returns the Spec whose numbers decide how much a crash may lose.
func protectedSpec(s limit.Spec) limit.Spec {
	if ProtectsNominal(s) {
		s.Limit = s.Nominal.Limit
		s.Durability = limit.DurabilityAuto
		s.Nominal = limit.Nominal{}
	}
	return s
}
