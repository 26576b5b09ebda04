package algorithm

import "github.com/ringlimit/ringlimit/limit"

var anyCallerLimit = &Rule{Tier: limit.CallerTier, Name: "*"}

// ForMetrics returns the rule whose name metrics use for r. That is r itself, unless a caller has named
// it. All limits of callers share one name, so that callers cannot add series.
func (r *Rule) ForMetrics() *Rule {
	if r.Tier == limit.CallerTier {
		return anyCallerLimit
	}
	return r
}
