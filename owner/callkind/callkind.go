// Package callkind is internal machinery that names the kinds of calls that a counter's owner answers. A call has
// exactly one kind, which owner.Call.Kind derives from its fields. forward/DESIGN.md has a table of them.
//
// This package carries no promise of compatibility.
package callkind

// A Kind says what a call asks for. The values are neither sent nor stored.
type Kind uint8

const (
	// Check charges its cost if that fits.
	Check Kind = iota
	// Reserve starts a hold if its cost fits.
	Reserve
	// Resume starts the hold of a request that is already running, whether or not its cost fits.
	Resume
	// Peek asks what a Check, a Reserve or a Resume would get.
	Peek

	// Settle ends a hold, and charges its cost.
	Settle
	// Refund gives its cost back.
	Refund
	// Reset empties the counter.
	Reset

	// ChargeReport charges the requests that on_failure has allowed.
	ChargeReport
	// RefundReport gives back the cost of requests that were counted and then denied.
	RefundReport

	// Look asks any copy of the counter about a call whose owner does not answer.
	Look
	// Correction changes what a Look has added to the tally beside a copy.
	Correction
)

// IsReport reports whether the sender repeats the call until an owner answers.
func (k Kind) IsReport() bool { return k == ChargeReport || k == RefundReport }

// IsForCopy reports whether a node answers the call from its copy, even if it does not hold the counter.
func (k Kind) IsForCopy() bool { return k == Look || k == Correction }

// NeedsQuota reports whether the call takes its cost only if that fits.
func (k Kind) NeedsQuota() bool { return k == Check || k == Reserve }
