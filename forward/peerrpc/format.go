package peerrpc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// How calls and answers lie in a frame: see peer.proto, at Frame.records.

// Bounds on a record and on a frame. Longest name: a key, a route and 32
// attributes, each as long as package limit allows.
const (
	maxName    = 32 << 10
	maxBody    = algorithm.MaxSpecBytes
	maxRecords = batch.MaxCalls
	frameBytes = batch.MaxBytes // a frame that has records takes no more beyond this
	maxFrame   = frameBytes + maxName + maxBody
	maxReply   = maxRecords*(maxHint+16) + 32 // every check "not mine"
)

// The bits of a record's first byte.
const (
	modeMask   = 0b011
	withBody   = 0b100
	joined     = 0b1000
	shadow     = 0b10000
	withDetail = 0b100000
	withHold   = 0b1000000
	withWindow = 0b10000000
)

// asyncPrefix comes before the record of an async call. As a record's first byte, it would be a Settle in a group,
// which no caller sends.
const asyncPrefix = 0xff

var errBadFrame = errors.New("a frame is truncated, too long or malformed")

// record is a call as it travels. Name and body alias the frame that they were read from.
type record struct {
	mode algorithm.Mode
	rule algorithm.RuleID
	cost int64
	name []byte
	body []byte
	hold algorithm.HoldRef

	detail detail
	window time.Duration // see algorithm.Charge

	joined, shadow, async bool // see owner.Call
}

// valid says whether the record states a call that can be decided. A record
// that does not is rejected by itself; the frame goes on.
func (r *record) valid() bool {
	least := int64(1)
	switch held := r.hold.Kind != algorithm.NoHold; {
	case r.hold.Kind > algorithm.Resumed, held && r.mode == algorithm.Refund && r.detail == 0, !held && r.mode == algorithm.Settle:
		return false
	case r.mode == algorithm.Settle:
		least = 0
	}
	return r.mode <= algorithm.Settle && r.cost >= least && r.cost <= limit.MaxCost && len(r.name) > 0
}

// isForCopy reports whether the record is a Look or a Correction. A Peek is never in a group, so it has no other use
// for the bit shadow.
func (r *record) isForCopy() bool { return r.shadow && r.mode == algorithm.Peek }

// maxSize bounds what appendRecord adds, for a frame to have room.
func (r *record) maxSize() int {
	size := 2 + 8 + 5*binary.MaxVarintLen64 + len(r.name) + len(r.body)
	if r.hold.Kind != algorithm.NoHold {
		size += holdBytes
	}
	return size
}

// holdBytes is the kind, the requester and the serial.
const holdBytes = 1 + 8 + 8

func appendRecord(b []byte, r *record) []byte {
	if r.async {
		b = append(b, asyncPrefix)
	}
	head := byte(r.mode)
	if r.body != nil {
		head |= withBody
	}
	if r.joined {
		head |= joined
	}
	if r.shadow {
		head |= shadow
	}
	if r.detail > 0 {
		head |= withDetail
	}
	if r.hold.Kind != algorithm.NoHold {
		head |= withHold
	}
	if r.window > 0 {
		head |= withWindow
	}
	b = append(b, head)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.rule))
	b = binary.AppendUvarint(b, uint64(r.cost))
	if r.detail > 0 {
		b = binary.AppendUvarint(b, uint64(r.detail))
	}
	if r.window > 0 {
		b = binary.AppendUvarint(b, uint64(r.window))
	}
	if r.hold.Kind != algorithm.NoHold {
		b = binary.LittleEndian.AppendUint64(append(b, byte(r.hold.Kind)), r.hold.Requester)
		b = binary.LittleEndian.AppendUint64(b, r.hold.Serial)
	}
	b = binary.AppendUvarint(b, uint64(len(r.name)))
	b = append(b, r.name...)
	if r.body != nil {
		b = binary.AppendUvarint(b, uint64(len(r.body)))
		b = append(b, r.body...)
	}
	return b
}

// cutRecord reads the first record of b and returns the rest. It allocates
// nothing, whatever the lengths in b say.
func cutRecord(b []byte, r *record) (rest []byte, err error) {
	async := len(b) > 0 && b[0] == asyncPrefix
	if async {
		b = b[1:]
	}
	if len(b) < 9 {
		return nil, errBadFrame
	}
	head := b[0]
	*r = record{
		mode: algorithm.Mode(head & modeMask), rule: algorithm.RuleID(binary.LittleEndian.Uint64(b[1:])),
		joined: head&joined != 0, shadow: head&shadow != 0, async: async,
	}
	cost, b, err := cutUvarint(b[9:])
	if err != nil {
		return nil, err
	}
	r.cost = int64(min(cost, limit.MaxCost+1)) // too much stays too much
	if head&withDetail != 0 {
		var n uint64
		if n, b, err = cutUvarint(b); err != nil {
			return nil, err
		}
		r.detail = detail(min(n, math.MaxInt64))
	}
	if head&withWindow != 0 {
		var window uint64
		if window, b, err = cutUvarint(b); err != nil {
			return nil, err
		}
		r.window = time.Duration(min(window, uint64(limit.MaxWindow)))
	}
	if head&withHold != 0 {
		if len(b) < holdBytes || b[0] == 0 {
			return nil, errBadFrame
		}
		r.hold = algorithm.HoldRef{Kind: algorithm.HoldKind(b[0]), Requester: binary.LittleEndian.Uint64(b[1:]), Serial: binary.LittleEndian.Uint64(b[9:])}
		b = b[holdBytes:]
	}
	if r.name, b, err = cutBytes(b, maxName); err != nil {
		return nil, err
	}
	if head&withBody != 0 {
		r.body, b, err = cutBytes(b, maxBody)
	}
	return b, err
}

func cutUvarint(b []byte) (v uint64, rest []byte, err error) {
	v, n := binary.Uvarint(b)
	if n <= 0 {
		return 0, nil, errBadFrame
	}
	return v, b[n:], nil
}

func cutBytes(b []byte, most uint64) (v, rest []byte, err error) {
	n, b, err := cutUvarint(b)
	if err != nil || n > most || n > uint64(len(b)) {
		return nil, nil, errBadFrame
	}
	return b[:n:n], b[n:], nil
}

// outcome is the first byte of an answer as it travels.
type outcome byte

const (
	admitted outcome = iota + 1
	denied
	notMine
	unknownRule
	full
	rejected
	later        // the answer follows in a frame of late ones
	overloaded   // too many answers are put off on this stream
	admittedHeld // as admitted and denied, of a counter of which something is held
	deniedHeld
	parked // as later, but the call is not counted yet
)

// errParked stands for the outcome parked. It never leaves this package.
var errParked = errors.New("the call waits for its partition")

const maxHint = 256 // bytes in a node's name

// kinds is the error table: which outcome stands for which error.
var kinds = [...]struct {
	outcome outcome
	err     error
}{
	{later, owner.ErrLater}, // first, for it is frequent
	{unknownRule, forward.ErrUnknownRule},
	{full, owner.ErrFull},
	{rejected, forward.ErrRejected},
	{overloaded, forward.ErrOverloaded},
	{parked, errParked},
}

// appendResult writes what was decided.
func appendResult(b []byte, r *owner.Result) []byte {
	if r.Err == nil {
		return appendVerdict(b, &r.Verdict)
	}
	if elsewhere, ok := errors.AsType[*transfer.NotMine](r.Err); ok {
		return appendNotMine(b, elsewhere.Hint, elsewhere.Ring)
	}
	return appendError(b, r.Err)
}

func appendVerdict(b []byte, v *limit.Verdict) []byte {
	s, held := denied, v.InUse > 0 || v.Held > 0
	if v.Allowed {
		s = admitted
	}
	if held {
		s += admittedHeld - admitted
	}
	b = append(b, byte(s), byte(v.Reason))
	for _, n := range [...]int64{v.Limit, v.Remaining, int64(v.RetryAfter), int64(v.Delay), int64(v.ResetAfter)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	if held {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(v.Held)), uint64(v.InUse))
	}
	return b
}

// appendError writes an error of the table; one that is not in it is a
// rejection.
func appendError(b []byte, err error) []byte {
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			return append(b, byte(k.outcome))
		}
	}
	return append(b, byte(rejected))
}

func appendNotMine(b []byte, hint membership.NodeID, ring uint64) []byte {
	if len(hint) > maxHint {
		hint = "" // a hint is advice; a cut one would be another node's name
	}
	b = append(b, byte(notMine))
	b = binary.AppendUvarint(b, uint64(len(hint)))
	b = append(b, hint...)
	return binary.LittleEndian.AppendUint64(b, ring)
}

type answer = batch.Answer

// cutAnswer reads the first answer of b and returns the rest. Its error is that
// of the frame; the check's own error is in a.
func cutAnswer(b []byte, a *answer) (rest []byte, err error) {
	*a = answer{}
	if len(b) == 0 {
		return nil, errBadFrame
	}
	switch s := outcome(b[0]); s {
	case admitted, denied, admittedHeld, deniedHeld:
		return cutVerdict(b[1:], s, &a.Verdict)
	case notMine:
		return cutNotMine(b[1:], a)
	default:
		for _, k := range kinds {
			if k.outcome == s {
				a.Err = k.err
				return b[1:], nil
			}
		}
		return nil, fmt.Errorf("%w: an answer has the unknown outcome %d", errBadFrame, s)
	}
}

func cutVerdict(b []byte, s outcome, v *limit.Verdict) (rest []byte, err error) {
	if len(b) == 0 {
		return nil, errBadFrame
	}
	v.Allowed, v.Reason = s == admitted || s == admittedHeld, limit.Reason(b[0])
	b = b[1:]
	fields := []*int64{&v.Limit, &v.Remaining, (*int64)(&v.RetryAfter), (*int64)(&v.Delay), (*int64)(&v.ResetAfter), &v.Held, &v.InUse}
	if s < admittedHeld {
		fields = fields[:5]
	}
	for _, field := range fields {
		var n uint64
		if n, b, err = cutUvarint(b); err != nil || n > math.MaxInt64 {
			return nil, errBadFrame
		}
		*field = int64(n)
	}
	return b, nil
}

func cutNotMine(b []byte, a *answer) (rest []byte, err error) {
	hint, b, err := cutBytes(b, maxHint)
	if err != nil || len(b) < 8 {
		return nil, errBadFrame
	}
	a.Err = &transfer.NotMine{Hint: membership.NodeID(hint), Ring: binary.LittleEndian.Uint64(b)}
	return b[8:], nil
}
