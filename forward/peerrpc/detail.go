package peerrpc

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// A detail is the number in a record that peer.proto calls the age. Its meaning depends on the kind of the call:
//
//	Check, Reserve, Resume  failsClosedDetail or checkDetail
//	Look                    lookDetail
//	Correction              correctionDetail
//	any other               ageDetail
//
// Only a positive detail is sent.
type detail int64

// failsClosedDetail says that the caller denies the request if no answer comes. No owner.CheckID has this value.
const failsClosedDetail detail = 1

// The lowest bits of the detail of a Look or a Correction are its owner.TallyStep.
const (
	stepBits = 3
	stepMask = 1<<stepBits - 1
)

func checkDetail(id owner.CheckID) detail { return detail(id) }

func lookDetail(about owner.CheckID, step owner.TallyStep) detail {
	return detail(about)<<stepBits | detail(step)
}

func correctionDetail(age time.Duration, step owner.TallyStep) detail {
	return detail(age)&^stepMask | detail(step)
}

func ageDetail(age time.Duration) detail { return detail(age) }

// detailOf returns the detail that a call is sent with.
func detailOf(c *owner.Call) detail {
	switch c.Kind() {
	case owner.KindCheck, owner.KindReserve, owner.KindResume:
		if c.FailsClosed {
			return failsClosedDetail
		}
		return checkDetail(c.Check)
	case owner.KindLook:
		return lookDetail(c.Check, c.Step)
	case owner.KindCorrection:
		return correctionDetail(c.Age, c.Step)
	default:
		return ageDetail(c.Age)
	}
}

// unpackDetail is the inverse of detailOf. The call already has the record's mode and hold.
func (r *record) unpackDetail(c *owner.Call) {
	if r.isForCopy() {
		c.Look = true
		c.Step = owner.TallyStep(r.detail & stepMask)
	}
	switch c.Kind() {
	case owner.KindCheck, owner.KindReserve, owner.KindResume:
		c.FailsClosed = r.detail == failsClosedDetail
		if !c.FailsClosed {
			c.Check = owner.CheckID(r.detail)
		}
	case owner.KindLook:
		c.Check = owner.CheckID(r.detail >> stepBits)
	case owner.KindCorrection:
		c.Age = time.Duration(r.detail &^ stepMask)
	default:
		c.Age = time.Duration(r.detail)
	}
}

// hasAge reports whether the record has an ageDetail.
func (r *record) hasAge() bool { return r.detail > 0 && r.mode != algorithm.Take && !r.isForCopy() }
