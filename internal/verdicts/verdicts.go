// Package verdicts has what nodes, clients and servers need to know about a [limit.Verdict], and programs do not.
package verdicts

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// HasWait reports whether RetryAfter tells when to try again. It is false for a denial that lasts until
// something else changes, such as a block without an end.
func HasWait(v *limit.Verdict) bool {
	return v.Reason == limit.NoReason || v.Reason == limit.TurnTooLate || v.Reason == limit.Blocked && v.RetryAfter > 0
}

// WaitsForHolds reports whether the denial lasts until running requests end, so that the wait is unknown.
func WaitsForHolds(r limit.Reason) bool { return r == limit.InUse || r == limit.TooManyHolds }

// Near reports whether an owner allowed the request and less than a fifth of the limit remains. It is
// false for a limit of 1, where it would always be true, and for a global limit, whose remaining quota
// a single region does not know.
func Near(v *limit.Verdict) bool {
	return v.Remaining*5 < v.Limit && v.Limit > 1 && wasCharged(v) && ByOwner(v.Source) && v.Rule.Scope != limit.ScopeGlobal
}

// ByOwner reports whether the counter's owner decided the request or leased out the units for it. If
// so, an allowed request has been charged.
func ByOwner(s limit.Source) bool {
	return s == limit.SourceOwner || s == limit.SourceForwarded || s == limit.SourceLease
}

// Decider returns the source as clients see it in responses. A request that was forwarded, or allowed
// from a lease, is shown as decided by the owner.
func Decider(s limit.Source) string {
	if ByOwner(s) {
		s = limit.SourceOwner
	}
	return s.String()
}

// AnyTier is the Tier of a [limit.Rule] of which only the name is known. In a verdict that is passed to
// RefundCharged, such a Rule stands for the rules of all tiers that have its name.
const AnyTier = "(any)"

// Charged returns the rules whose counters the check charged, which are the rules that a refund may go
// to. It returns none if the request was denied, or if no rule limits it. A request that on_failure
// allowed counts as charged, because its node reports it to the owner. If there are several limits, it omits shadow
// limits that denied the request and limits that only hold quota. A verdict does not record whether
// the request was a peek.
func Charged(v *limit.Verdict) []*algorithm.Rule {
	if !v.Allowed {
		return nil
	}
	limits := v.Limits()
	if limits == nil {
		if refundable(v) {
			return []*algorithm.Rule{algorithm.RuleOf(v.Rule)}
		}
		return nil
	}
	var charged []*algorithm.Rule
	for i := range limits {
		if l := &limits[i]; refundable(l) {
			charged = append(charged, algorithm.RuleOf(l.Rule))
		}
	}
	return charged
}

// wasCharged reports whether this one limit was charged by a request that was admitted.
func wasCharged(v *limit.Verdict) bool {
	return v.Allowed && v.Rule != nil && (ByOwner(v.Source) || v.Source == limit.SourceFallback)
}

func refundable(v *limit.Verdict) bool {
	return wasCharged(v) && v.Held == 0 && v.Rule.Algorithm != limit.Concurrency
}

// Limits is like [limit.Verdict.Limits], but returns the verdict itself if it has no list of limits.
func Limits(v *limit.Verdict) []limit.Verdict {
	if limits := v.Limits(); limits != nil {
		return limits
	}
	return []limit.Verdict{*v}
}
