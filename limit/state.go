package limit

import (
	"time"
)

// State is what a counter remembers. The zero State is a fresh counter. The meaning of A, B and
// C depends on the rule's algorithm; see its file.
//
// Only sliding_window_log uses Log, a ring buffer of admissions. A Take may write to unused
// parts of it, or return a larger one. So a State must not be used any more after it was given
// to Take or Refund.
type State struct {
	A, B, C int64
	Log     []Stamp
}

// Stamp is one admission in a log.
type Stamp struct {
	At   int64 // Unix nanoseconds
	Cost int64
}

// Charge asks the owner of a counter to apply a rule to it.
type Charge struct {
	// Counter is the counter's name: parts with their lengths, so that different rules and
	// values never have the same name. The bytes belong to the caller, and are valid only
	// during the call.
	Counter []byte
	Rule    *Rule
	Cost    int64 // at least 1, but for a Settle
	Mode    Mode
	// Age is for a Refund: the longest time since the cost was taken. What the counter has
	// forgotten since then is not given back. If Age is too long, less is given back; if it is
	// too short, the refund may give back what was not used. 0 means unknown, see
	// [Rule.Refund].
	Age time.Duration
	// Hold is for a Take that holds its cost instead of charging it, for the Peek before that, and for a Settle.
	Hold HoldRef
}

// Mode says what to do with the cost.
type Mode uint8

const (
	Take   Mode = iota // charge it if it fits
	Peek               // report whether it would fit
	Refund             // give it back
	Settle             // end a hold, and charge it
)
