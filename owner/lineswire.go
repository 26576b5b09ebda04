package owner

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// AppendLines appends the encoding of a counter's lines. They travel beside the counters:
//
//	uvarint  twice the counter's line, plus 1 if it has a branching, which then follows
//	uvarint  the number of branches, and for each branch:
//	uvarint  its line
//	         its state; see algorithm.AppendShipped
//	         what it has returned, and what it has overdrawn: as uvarints the units, and unless they are 0, the life and
//	         the time left
func AppendLines(b []byte, e *Entry) []byte {
	if e.Branching == nil {
		return binary.AppendUvarint(b, uint64(e.Line)<<1)
	}
	b = binary.AppendUvarint(b, uint64(e.Line)<<1|1)
	b = binary.AppendUvarint(b, uint64(len(e.Branching.branches)))
	for i := range e.Branching.branches {
		x := &e.Branching.branches[i]
		b = binary.AppendUvarint(b, uint64(x.line))
		b = algorithm.AppendShipped(b, &x.state)
		b = appendRefundTotal(b, x.returned)
		b = appendRefundTotal(b, x.overdrawn)
	}
	return b
}

func appendRefundTotal(b []byte, r refundTotal) []byte {
	b = binary.AppendUvarint(b, uint64(r.units))
	if r.units == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(r.life))
	return binary.AppendUvarint(b, uint64(r.until))
}

// HasLines reports whether encoded lines say anything. Otherwise they need not travel.
func HasLines(encoded []byte) bool { return len(bytes.TrimLeft(encoded, "\x00")) > 0 }

var errBadLines = errors.New("the lines of a counter are truncated or malformed")

// ReadLines gives each entry its lines, and returns the rest of b. If b is empty, as it is in the files of 0.8.0, the
// entries get no lines.
func ReadLines(b []byte, entries []Entry) (rest []byte, err error) {
	if len(b) == 0 {
		return nil, nil
	}
	r := linesReader{rest: b}
	for i := range entries {
		head := r.number(uint64(maxLine)<<1 | 1)
		entries[i].Line = Line(head >> 1)
		if head&1 != 0 {
			entries[i].Branching = r.branching()
		}
	}
	return r.rest, r.err
}

// A linesReader reads only zeros after its first error.
type linesReader struct {
	rest []byte
	err  error
}

func (r *linesReader) number(most uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > most {
		r.rest, r.err = nil, errBadLines
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *linesReader) branching() *Branching {
	branches := make([]shippedBranch, r.number(maxBranches))
	for i := range branches {
		branches[i].line = Line(r.number(uint64(maxLine)))
		branches[i].state = r.state()
		branches[i].returned = r.refundTotal()
		branches[i].overdrawn = r.refundTotal()
	}
	return &Branching{branches}
}

func (r *linesReader) state() (state algorithm.Shipped) {
	rest, err := algorithm.CutShipped(r.rest, &state)
	if err != nil {
		r.rest, r.err = nil, errBadLines
		return algorithm.Shipped{}
	}
	r.rest = rest
	return state
}

func (r *linesReader) refundTotal() (total refundTotal) {
	total.units = int64(r.number(maxRefundTotal))
	if total.units > 0 {
		total.life = int64(r.number(math.MaxUint64))
		total.until = int64(r.number(math.MaxInt64))
	}
	return total
}
