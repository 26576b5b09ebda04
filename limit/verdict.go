package limit

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// Verdict is the result of a check. Its times are relative, because the deciding node and the
// answering node may have different clocks. If several limits apply to a request, the Verdict
// describes the most restrictive limit; see [Combine] and [Verdict.Limits].
type Verdict struct {
	// Allowed reports whether the request may proceed.
	Allowed bool
	// Reason tells why the request was denied. It is NoReason if the request was allowed, or simply
	// exceeded its quota.
	Reason Reason
	// Source tells which node decided. See also [Verdict.Charged].
	Source Source
	// Owner is the number of the node that allowed the request, if that was another node. A client can
	// send its next check directly to that node.
	Owner uint32
	// Rule is the rule that decided. It is nil if no rule applies.
	Rule *Rule
	// Limit is the maximum number of units that can be taken at once.
	Limit int64
	// Remaining is the number of units that can be taken now. It is never negative.
	Remaining int64
	// Held is the number of units that this request holds.
	Held int64
	// InUse is the number of units that all running requests hold.
	InUse int64

	// RetryAfter is the time until the same request would be allowed. It is 0 if the request was
	// allowed, or if waiting does not help.
	RetryAfter time.Duration
	// Delay is how long a request that a leaky_bucket allowed must wait for its turn.
	Delay time.Duration
	// ResetAfter is the time until the whole quota is available again.
	ResetAfter time.Duration

	// limits is a pointer, because Verdicts are copied in hot paths, and compared.
	limits *[]Verdict
}

// Reason tells why a request was denied, if the cause is not an exhausted quota.
type Reason uint8

const (
	NoReason         Reason = iota
	CostExceedsLimit        // the cost is more than the rule can ever allow
	MissingDimension        // the request lacks a value that the rule counts by, and on_missing is deny
	Unavailable             // no owner could be reached, and on_failure is deny
	InUse                   // running requests hold the quota that this request needs
	TooManyHolds            // a node has no memory for another hold of this counter
	Blocked                 // the client is blocked, for RetryAfter if that is not zero
	TurnTooLate             // the request's turn would come after Request.MaxDelay
)

// String returns the reason as it appears in JSON responses.
func (r Reason) String() string {
	switch r {
	case CostExceedsLimit:
		return "cost_exceeds_limit"
	case MissingDimension:
		return "missing_dimension"
	case Unavailable:
		return "unavailable"
	case InUse:
		return "in_use"
	case TooManyHolds:
		return "too_many_holds"
	case Blocked:
		return "blocked"
	case TurnTooLate:
		return "turn_too_late"
	}
	return ""
}

// WaitsForHolds reports whether the denial lasts until running requests end, so that the wait is unknown.
func (r Reason) WaitsForHolds() bool { return r == InUse || r == TooManyHolds }

// HasWait reports whether RetryAfter tells when to try again. It is false for a denial that lasts until
// something else changes, such as a block without an end.
func (v *Verdict) HasWait() bool {
	return v.Reason == NoReason || v.Reason == TurnTooLate || v.Reason == Blocked && v.RetryAfter > 0
}

// Source identifies which node decided a check.
type Source uint8

const (
	NoSource        Source = iota // no rule applied
	SourceOwner                   // the receiving node, which owns the counter
	SourceForwarded               // the counter's owner, one hop away; package client reports every owner's decision this way
	SourceDenyCache               // the receiving node, from a cached denial by the owner
	SourceFallback                // the receiving node, because the owner could not be reached
	SourceLease                   // the receiving node, from quota leased from the owner
)

// String returns the source as it appears in metric labels.
func (s Source) String() string {
	switch s {
	case SourceOwner:
		return "owner"
	case SourceForwarded:
		return "forwarded"
	case SourceDenyCache:
		return "deny_cache"
	case SourceFallback:
		return "fallback"
	case SourceLease:
		return "lease"
	}
	return ""
}

// Decider returns the source as clients see it in responses. A request that was forwarded, or allowed
// from a lease, is shown as decided by the owner.
func (s Source) Decider() string {
	if s.ByOwner() {
		s = SourceOwner
	}
	return s.String()
}

// ByOwner reports whether the counter's owner decided the request or leased out the units for it. If
// so, an allowed request has been charged.
func (s Source) ByOwner() bool { return s == SourceOwner || s == SourceForwarded || s == SourceLease }

// Combine returns the verdict for a request that must pass all the given limits. The result is the
// verdict of the most restrictive limit, and its Limits method returns all of them. Each verdict must
// have its Rule set. Combine retains the slice.
//
// If any limit denies the request, the result is a denial. The limit with the longest wait is then the
// most restrictive, because a client that retried sooner would be denied again. A denial for which
// waiting does not help counts as the longest wait. If all limits allow the request, the most
// restrictive limit is the one with the smallest fraction remaining, and Delay is the longest delay.
//
// Shadow limits never deny a request and are never chosen as the most restrictive. If all limits are
// shadow limits, the request is allowed and Rule is nil. Quiet limits that allow the request are
// omitted. If only one limit remains after that, Combine returns its verdict.
func Combine(limits []Verdict) Verdict {
	told := slices.DeleteFunc(limits, func(v Verdict) bool { return v.Rule.Quiet && v.Allowed })
	if len(told) == 1 && len(limits) > 1 && !told[0].Rule.Shadow {
		return told[0]
	}
	return combine(told)
}

func combine(limits []Verdict) Verdict {
	v := Verdict{Allowed: true}
	var delay time.Duration
	for i := range limits {
		l := &limits[i]
		if l.Rule.Shadow {
			continue
		}
		delay = max(delay, l.Delay)
		if v.Rule == nil || l.bindsBefore(&v) {
			v = *l
		}
	}
	if v.Allowed {
		v.Delay = delay
	}
	v.limits = &limits
	return v
}

// Near reports whether an owner allowed the request and less than a fifth of the limit remains. It is
// false for a limit of 1, where it would always be true, and for a global limit, whose remaining quota
// a single region does not know.
func (v *Verdict) Near() bool {
	return v.Remaining*5 < v.Limit && v.Limit > 1 && v.wasCharged() && v.Source.ByOwner() && v.Rule.Scope != ScopeGlobal
}

// Limits returns the verdict of each limit, most specific first, including shadow limits. It returns
// nil if the request has a single limit, which v describes completely.
//
// If the request was denied, each verdict shows what its limit alone would decide, but nothing was
// charged, even where Allowed is true. A verdict without a Source was not sent to any node, and shows
// the limit as it was up to a second ago.
func (v *Verdict) Limits() []Verdict {
	if v.limits == nil {
		return nil
	}
	return *v.limits
}

func (v *Verdict) bindsBefore(w *Verdict) bool {
	switch {
	case v.Allowed != w.Allowed:
		return w.Allowed
	case !v.Allowed:
		return v.waitTime() > w.waitTime()
	}
	return v.leavesLess(w)
}

// waitTime returns how long a refused client has to wait. It is 0 if no node could decide, so
// that any known wait is longer.
func (v *Verdict) waitTime() time.Duration {
	if v.Reason == CostExceedsLimit || v.Reason == MissingDimension || v.Reason == Blocked && !v.HasWait() {
		return math.MaxInt64
	}
	return v.RetryAfter
}

// leavesLess compares Remaining/Limit exactly: v.Remaining × w.Limit may have 106 bits. If they
// are equal, the limit that takes longer to reset has less.
func (v *Verdict) leavesLess(w *Verdict) bool {
	vhi, vlo := bits.Mul64(uint64(v.Remaining), uint64(max(w.Limit, 1)))
	whi, wlo := bits.Mul64(uint64(w.Remaining), uint64(max(v.Limit, 1)))
	switch {
	case vhi != whi:
		return vhi < whi
	case vlo != wlo:
		return vlo < wlo
	}
	return v.ResetAfter > w.ResetAfter
}

// Charged returns the rules whose counters the check charged, which are the rules that a refund may go
// to. It returns none if the request was denied, or if no rule limits it. A request that on_failure
// allowed counts as charged, because its node reports it to the owner. If there are several limits, it omits shadow
// limits that denied the request and limits that only hold quota. A verdict does not record whether
// the request was a peek.
func (v *Verdict) Charged() []*Rule {
	if !v.Allowed {
		return nil
	}
	if v.limits == nil {
		if v.refundable() {
			return []*Rule{v.Rule}
		}
		return nil
	}
	var charged []*Rule
	for i := range *v.limits {
		if l := &(*v.limits)[i]; l.refundable() {
			charged = append(charged, l.Rule)
		}
	}
	return charged
}

// wasCharged reports whether this one limit was charged by a request that was admitted.
func (v *Verdict) wasCharged() bool {
	return v.Allowed && v.Rule != nil && (v.Source.ByOwner() || v.Source == SourceFallback)
}

func (v *Verdict) refundable() bool {
	return v.wasCharged() && v.Held == 0 && v.Rule.Algorithm != Concurrency
}
