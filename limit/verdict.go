package limit

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// Verdict is the result of a check. Its times are relative, because the deciding node and the
// answering node may have different clocks. If several limits apply to a request, the Verdict
// describes the most restrictive limit; see [Verdict.Limits].
type Verdict struct {
	// Allowed reports whether the request may proceed.
	Allowed bool
	// Reason tells why the request was denied. It is NoReason if the request was allowed, or simply
	// exceeded its quota.
	Reason Reason
	// Source tells which node decided.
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

var reasonNames = [...]string{
	CostExceedsLimit: "cost_exceeds_limit",
	MissingDimension: "missing_dimension",
	Unavailable:      "unavailable",
	InUse:            "in_use",
	TooManyHolds:     "too_many_holds",
	Blocked:          "blocked",
	TurnTooLate:      "turn_too_late",
}

// String returns the reason as it appears in JSON responses.
func (r Reason) String() string { return nameOf(r, reasonNames[:]) }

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

var sourceNames = [...]string{
	SourceOwner:     "owner",
	SourceForwarded: "forwarded",
	SourceDenyCache: "deny_cache",
	SourceFallback:  "fallback",
	SourceLease:     "lease",
}

// String returns the source as it appears in metric labels.
func (s Source) String() string { return nameOf(s, sourceNames[:]) }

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
	if v.Reason == CostExceedsLimit || v.Reason == MissingDimension || v.Reason == Blocked && v.RetryAfter <= 0 {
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
