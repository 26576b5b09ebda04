package engine

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests/refundable"
	"github.com/ringlimit/ringlimit/internal/rules/match"
)

// mayHoldRefundable reports whether a refundable request with these limits is held instead of charged. It is not if
// a limit has an estimate, because a hold is settled with one cost for all its limits.
func mayHoldRefundable(winners []match.Winner) bool {
	hasEstimate := func(w match.Winner) bool { return w.Rule.Estimate > 0 }
	needsHold := func(w match.Winner) bool { return !w.Rule.Quiet && !w.Rule.Shadow && holdsRefundable(w.Rule) }
	return !slices.ContainsFunc(winners, hasEstimate) && slices.ContainsFunc(winners, needsHold)
}

// holdsRefundable reports whether a rule is among those that hold such a request. Verdicts leave out quiet limits, so
// these follow the others. A refund can then tell from the verdict whether they were charged.
func holdsRefundable(rule *algorithm.Rule) bool {
	if rule.Holds() || refundable.IsQueue(&rule.Spec) {
		return false
	}
	return rule.Quiet || rule.Block() != nil || refundable.Suits(&rule.Spec)
}
