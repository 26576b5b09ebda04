package fallback

import (
	"errors"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

// Unanswered is the error of a call that was sent and has missed its deadline. *batch.Unanswered implements it.
type Unanswered interface {
	error
	Fate() batch.Fate
	Confirmed() bool
}

// An outcome says whether an owner has counted a call, and whether that is known yet. It is safe for concurrent use.
type outcome func() (counted hold.RefundKind, known bool)

func uncounted() (hold.RefundKind, bool)   { return hold.NoRefund, true }
func unconfirmed() (hold.RefundKind, bool) { return hold.Unconfirmed, true }
func confirmed() (hold.RefundKind, bool)   { return hold.Confirmed, true }

func (o outcome) mayBeCounted() bool {
	counted, known := o()
	return counted != hold.NoRefund || !known
}

// outcomeOf returns the outcome of the k-th call, which has no verdict.
func (r *Request) outcomeOf(k int) outcome {
	if r.Results[k].Taken { // this node has counted the call, and only waited for the replica or the disk
		return unconfirmed
	}
	own, sent := errors.AsType[Unanswered](r.Results[k].Err)
	if !sent {
		return uncounted
	}
	first := k
	for r.Calls[first].Joined {
		first--
	}
	group := []Unanswered{own} // an owner counts none of these calls if it denies any
	for i := first; i < owner.GroupEnd(r.Calls, first); i++ {
		if r.Calls[i].Shadow {
			continue
		}
		result := &r.Results[i]
		if result.Err == nil && !result.Verdict.Allowed {
			return uncounted
		}
		if other, ok := errors.AsType[Unanswered](result.Err); ok {
			group = append(group, other)
		}
	}
	return func() (hold.RefundKind, bool) {
		for _, call := range group {
			if fate := call.Fate(); fate != batch.Counted {
				return hold.NoRefund, fate != batch.Pending
			}
		}
		if own.Confirmed() {
			return confirmed()
		}
		return unconfirmed()
	}
}
