package algorithm

import "time"

// State is the stored state of a counter. The zero State is a fresh counter. The meaning of A, B and C
// depends on the rule's algorithm, and is documented in that algorithm's source file.
//
// Only sliding_window and sliding_window_log use Log, a ring buffer of allowed requests. Take may write to unused parts
// of the buffer or return a larger buffer. Do not use a State after passing it to Take or Refund.
type State struct {
	A, B, C int64
	Log     []Stamp
}

// Stamp is one allowed request in a log.
type Stamp struct {
	At   int64 // Unix nanoseconds
	Cost int64
}

// Charge asks the owner of a counter to apply a rule to it.
type Charge struct {
	// Counter is the counter's name. It consists of length-prefixed parts, so different rules and
	// values never produce the same name. The bytes belong to the caller, and are valid only during
	// the call.
	Counter []byte
	Rule    *Rule
	Cost    int64 // at least 1, except for a Settle
	Mode    Mode
	// Weight is already part of Cost. Owners ignore it. A hold keeps it, to multiply its final cost.
	Weight Weight
	// Age is, for a Refund, an upper bound on the time since the cost was charged. Charges that the
	// counter has forgotten since then are not refunded. If Age is too long, less is refunded. If it
	// is too short, the refund may return quota that was not used. Zero means unknown; see
	// [Rule.Refund].
	//
	// A Settle with an Age ends no hold. It reports the cost of requests that on_failure allowed so long ago.
	Age time.Duration
	// Window, if not zero, is the length of the window that the charge opens if there is none; see [Rule].Length.
	// A window that is already open then keeps its end, even if it was opened under another rule.
	Window time.Duration
	// Hold identifies the hold for a Take that holds its cost instead of charging it, for the Peek
	// that precedes such a Take, and for a Settle.
	Hold HoldRef
}

// Mode selects what a Charge does with its cost.
type Mode uint8

const (
	Take   Mode = iota // charge the cost if it fits
	Peek               // report whether the cost would fit
	Refund             // refund the cost
	Settle             // end a hold and charge its cost
)
