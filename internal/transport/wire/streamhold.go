package wire

import (
	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/limit"
)

// SessionHeader is the field of a stream's header that names the session of its holds.
const SessionHeader = "ringlimit-session"

// AppendReserveCall writes a reserve for AppendCall, whose hold is to have that number.
func AppendReserveCall(b []byte, req *limit.Request, number uint64) []byte {
	kind := uint64(five)
	if req.AsRuled {
		kind = two
	}
	b, at := begin(b, kind)
	b, at = begin(end(AppendCheck(b, req), at), seven)
	b = appendNumber(b, one, number)
	b = appendNumber(b, two, uint64(req.Estimate))
	return end(appendBool(b, three, req.Resume), at)
}

// ReadTerms completes the request of a reserve, or of a check with terms, and returns the
// number of its hold. Its error is a *limit.InputError.
func ReadTerms(c *Call, req *limit.Request) (number uint64, err error) {
	req.AsRuled = !c.Reserve
	f := reader{rest: c.Terms, name: "terms"}
	for f.next() {
		switch f.tag {
		case one | kindVarint:
			number = f.number
		case two | kindVarint:
			req.Estimate = int64(f.number)
		case three | kindVarint:
			req.Resume = f.number != 0
		}
	}
	if f.err == nil && number == 0 {
		return 0, &limit.InputError{Field: "terms.number", Problem: "is missing or 0; it must be the number of the hold, starting at 1"}
	}
	return number, f.err
}

// Held is what a reply says of the hold of its call.
type Held struct {
	Number  uint64 // 0: nothing is held
	AtOwner bool
}

// Settle is a StreamSettle.
type Settle struct {
	Session string // empty: that of the stream
	Number  uint64 // 0: the call is only a sign of life
	Cost    int64  // negative: limit.AsHeld
}

// MaxSize bounds what AppendCall appends of s.
func (s *Settle) MaxSize() int { return 64 + len(s.Session) }

// AppendSettleCall writes a settle for AppendCall.
func AppendSettleCall(b []byte, s *Settle) []byte {
	m := &ringlimitv1.StreamSettle{Session: s.Session, Number: s.Number}
	if s.Cost >= 0 {
		m.Cost = &s.Cost
	}
	return appendNested(b, six, m)
}

// ReadStreamSettle reads a StreamSettle. Its error is a *limit.InputError.
func ReadStreamSettle(body string) (Settle, error) {
	var m ringlimitv1.StreamSettle
	err := readRequest(body, &m, nil)
	s := Settle{Session: m.Session, Number: m.Number, Cost: limit.AsHeld}
	if err == nil && m.Cost != nil {
		s.Cost, err = amount("cost", *m.Cost, 0)
	}
	return s, err
}
