package counter

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// Releases up to 0.8.0 have stored legacy names. These have the key as it is, a limit in code lacks its period, and a
// customer's quota has its tier and no suffix.

// IsOutdated reports whether a converted cluster counts under another name, because n has a readable key without a
// mark, or lacks its period.
func (n Name) IsOutdated() bool {
	p := n.Cut()
	key := findKey(n)
	return p.lacksPeriod() || key.isLegacy() || n.IsLegacyAlias()
}

func (p *Parts) lacksPeriod() bool {
	algorithm, suffix := cutSuffix(p.algorithm)
	return p.InCode() && len(algorithm) > 0 && len(suffix) == 0 && string(algorithm) != limit.Concurrency.String()
}

// WithPeriod adds the period of a counter's rule to a name that lacks it. It returns any other name as it is.
func (n Name) WithPeriod(spec *limit.Spec) Name {
	p := n.Cut()
	if !p.lacksPeriod() {
		return n
	}
	p.algorithm = slices.Concat(p.algorithm, []byte(Period(string(p.Rule), spec)))
	return p.name()
}

// WithoutPeriod reverses [Name.WithPeriod].
func (n Name) WithoutPeriod() Name {
	p := n.Cut()
	algorithm, suffix := cutSuffix(p.algorithm)
	if !p.InCode() || len(suffix) == 0 || bytes.HasSuffix(suffix, []byte(DryRun)) {
		return n
	}
	p.algorithm = algorithm
	return p.name()
}

// Legacy returns the legacy form of a name or a stem that package match has made for a rule of the given tier.
func (n Name) Legacy(tier string) Name {
	p := n.Cut()
	if !p.IsQuota() {
		return n.WithoutPeriod()
	}
	p.Tier = []byte(tier)
	p.algorithm, _ = cutSuffix(p.algorithm)
	return p.name()
}
