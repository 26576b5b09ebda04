package fallback

import (
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

// Unanswered is the error of a call that was sent and has missed its deadline. *batch.Unanswered implements it.
type Unanswered interface {
	error
	Fate() batch.Fate
	Confirmed() bool
}

func hasUnknownFate(call Unanswered) bool { return call.Fate() == batch.Unknown }

// An outcome says whether an owner is known to have counted a call, and whether that is final. It is safe for concurrent use.
type outcome func() (counted hold.RefundKind, known bool)

func uncounted() (hold.RefundKind, bool)   { return hold.NoRefund, true }
func unconfirmed() (hold.RefundKind, bool) { return hold.Unconfirmed, true }
func confirmed() (hold.RefundKind, bool)   { return hold.Confirmed, true }

func (o outcome) mayBeCounted() bool {
	counted, known := o()
	return counted != hold.NoRefund || !known
}

// countedIfUnknown returns an outcome that also says counted if nobody can tell the fate of one of the late calls. The
// call then gets no report, which could count it twice, and no tally waits for that report.
func (o outcome) countedIfUnknown(late []Unanswered) outcome {
	if late == nil {
		return o
	}
	return func() (hold.RefundKind, bool) {
		counted, known := o()
		if counted == hold.NoRefund && slices.ContainsFunc(late, hasUnknownFate) {
			return unconfirmed()
		}
		return counted, known
	}
}

// outcomeOf returns the outcome of the k-th call.
func (r *Request) outcomeOf(k int) outcome {
	result := &r.Results[k]
	answered := result.Err == nil
	own, isLate := errors.AsType[Unanswered](result.Err)
	switch {
	case result.Taken && answered:
		return confirmed
	case result.Taken: // this node has counted the call, and only waited for the replica or the disk
		return unconfirmed
	case !answered && !isLate:
		return uncounted
	}
	late := r.lateInGroup(k)
	if late == nil {
		return uncounted
	}
	return func() (hold.RefundKind, bool) {
		for _, call := range late {
			if fate := call.Fate(); fate != batch.Counted {
				return hold.NoRefund, fate != batch.Pending
			}
		}
		if answered || own.Confirmed() {
			return confirmed()
		}
		return unconfirmed()
	}
}

// lateInGroup returns the late calls on which it depends whether the k-th call is counted. An owner counts all calls of
// a group or none, but it may answer some at once while others wait for the replica. The result is nil if no call is
// late, or if the group was denied in time.
func (r *Request) lateInGroup(k int) (late []Unanswered) {
	first := k
	for r.Calls[first].Joined {
		first--
	}
	var shadow Unanswered
	for i := first; i < owner.GroupEnd(r.Calls, first); i++ {
		result := &r.Results[i]
		call, isLate := errors.AsType[Unanswered](result.Err)
		decidesGroup := i == k || !r.Calls[i].Shadow
		switch {
		case isLate && decidesGroup:
			late = append(late, call)
		case isLate:
			shadow = call
		case decidesGroup && result.Err == nil && !result.Verdict.Allowed:
			return nil
		}
	}
	if late == nil && shadow != nil { // only a shadow waits, which shows that the group was counted
		return []Unanswered{shadow}
	}
	return late
}
