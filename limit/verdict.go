package limit

import (
	"math"
	"math/bits"
	"slices"
	"time"
)

// Verdict is the result of a check. Its times are relative, because the node that decided and
// the node that answers may have different clocks. If a request has several limits, the Verdict
// is that of the limit that binds; see [Combine] and [Verdict.Limits].
type Verdict struct {
	Allowed   bool
	Reason    Reason // why the request is refused, if not because its budget is used up; NoReason otherwise
	Source    Source // which node decided; see also Charged
	Owner     uint32 // if another node admitted the request: its number, to ask it directly the next time
	Rule      *Rule  // the rule that decided; nil if no rule applies
	Limit     int64  // the most units that could be taken at once
	Remaining int64  // units that could be taken now; never negative
	Held      int64  // units that this request holds
	InUse     int64  // units that all requests hold

	RetryAfter time.Duration // until the same request would be admitted; 0 if it is allowed, or if waiting does not help
	Delay      time.Duration // how long an admitted leaky_bucket request has to wait for its turn
	ResetAfter time.Duration // until the whole budget is available again

	// limits is a pointer, because Verdicts are copied in hot paths, and compared.
	limits *[]Verdict
}

// Reason says why a request is refused, if not because its budget is used up.
type Reason uint8

const (
	NoReason         Reason = iota
	CostExceedsLimit        // the cost is more than the rule can ever admit
	MissingDimension        // the request lacks a value that the rule counts by, and on_missing is deny
	Unavailable             // no owner could be reached, and on_failure is deny
	InUse                   // requests that are running hold what this one would need
)

// String returns the reason as in JSON responses.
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
	}
	return ""
}

// Source says which node decided.
type Source uint8

const (
	NoSource        Source = iota // none: no rule applied
	SourceOwner                   // the node that got the request, which owns the counter
	SourceForwarded               // the counter's owner, one hop away; clients of package client always get this one
	SourceDenyCache               // the node that got the request, from an earlier refusal of the owner
	SourceFallback                // the node that got the request, because the owner could not be reached
	SourceLease                   // the node that got the request, from units that the owner has lent it
)

// String returns the source as in the labels of metrics.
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

// Decider returns the source as verdicts show it to clients. A request that was forwarded, or
// admitted by a lease, shows as one that the owner decided.
func (s Source) Decider() string {
	if s.ByOwner() {
		s = SourceOwner
	}
	return s.String()
}

// ByOwner reports whether the counter's owner has decided, or has lent the units: what is admitted then is charged.
func (s Source) ByOwner() bool { return s == SourceOwner || s == SourceForwarded || s == SourceLease }

// Combine returns the verdict for a request that has to pass all the given limits: the verdict
// of the limit that binds, with all of them as Limits. Each must have its Rule. Combine keeps
// the slice.
//
// If any limit refuses, so does the verdict. The one with the longest wait binds, because a
// client that returned sooner would be refused again; a refusal for which no wait helps counts
// as the longest. If all admit, the limit with the smallest remaining share binds, and Delay is
// the longest delay.
//
// Shadow limits neither refuse nor bind. If there are no others, the request is admitted
// without a Rule. Quiet limits that admit are left out; if only one limit is left then, its own
// verdict is returned.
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

// Near reports whether an owner has admitted the request, and less than a fifth of the limit is left.
// Of a limit of 1 that would be true each time, and say nothing. Of a global one a region does not know it.
func (v *Verdict) Near() bool {
	return v.Remaining*5 < v.Limit && v.Limit > 1 && v.wasCharged() && v.Rule.Scope != ScopeGlobal
}

// Limits returns the verdict of each limit, the most specific first, including shadow limits.
// It is nil if the request has a single limit, which the verdict describes completely. In a
// refusal, each of them is what its limit alone would decide, but nothing is charged, even if
// it says Allowed. If one has no Source, no node was asked for it, and it shows the limit as it
// was up to a second ago.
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
	if v.Reason == CostExceedsLimit || v.Reason == MissingDimension {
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

// Charged returns the rules whose counters the check has charged, so what a refund may give
// back. There are none if the request was refused, since refusals charge nothing; if no rule
// limits it; or if a fallback admitted it, since its owner may not know of it. If there are
// several limits, it leaves out shadow limits that refused, and those that only hold. A verdict does not say whether the
// request was a peek.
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
	return v.Allowed && v.Rule != nil && v.Source.ByOwner()
}

func (v *Verdict) refundable() bool {
	return v.wasCharged() && v.Held == 0 && v.Rule.Algorithm != Concurrency
}
