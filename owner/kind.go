package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A Kind says what a call asks for. The values are neither sent nor stored. forward/DESIGN.md has a table of them.
type Kind uint8

const (
	// KindCheck charges its cost if that fits.
	KindCheck Kind = iota
	// KindReserve starts a hold if its cost fits.
	KindReserve
	// KindResume starts the hold of a request that is already running, whether or not its cost fits.
	KindResume
	// KindPeek asks what a Check, a Reserve or a Resume would get.
	KindPeek

	// KindSettle ends a hold, and charges its cost.
	KindSettle
	// KindRefund gives its cost back.
	KindRefund
	// KindReset empties the counter.
	KindReset

	// KindChargeReport charges the requests that on_failure has allowed.
	KindChargeReport
	// KindRefundReport gives back the cost of requests that were counted and then denied.
	KindRefundReport

	// KindLook asks any copy of the counter about a call whose owner does not answer.
	KindLook
	// KindCorrection changes what a Look has added to the tally beside a copy.
	KindCorrection
)

// IsReport reports whether the sender repeats the call until an owner answers.
func (k Kind) IsReport() bool { return k == KindChargeReport || k == KindRefundReport }

// IsForCopy reports whether a node answers the call from its copy, even if it does not hold the counter.
func (k Kind) IsForCopy() bool { return k == KindLook || k == KindCorrection }

// NeedsQuota reports whether the call takes its cost only if that fits.
func (k Kind) NeedsQuota() bool { return k == KindCheck || k == KindReserve }

// Kind returns what the call asks for. It follows from the fields, so a call that changes its Mode changes its kind.
//
// Every check calls it, so it is kept small enough to be inlined.
func (c *Call) Kind() Kind {
	if c.Look {
		if c.Step > TallyTake {
			return KindCorrection
		}
		return KindLook
	}
	switch c.Mode {
	case algorithm.Take:
		switch c.Hold.Kind {
		case algorithm.NoHold:
			return KindCheck
		case algorithm.Resumed:
			return KindResume
		}
		return KindReserve
	case algorithm.Refund:
		if c.Hold.Kind != algorithm.NoHold {
			return KindRefundReport
		}
		if c.Cost == limit.MaxCost {
			return KindReset
		}
		return KindRefund
	case algorithm.Settle:
		if c.Age > 0 {
			return KindChargeReport
		}
		return KindSettle
	}
	return KindPeek
}
