package wire

import "google.golang.org/grpc/codes"

// Error is the message of that name: why a check has no verdict.
type Error struct {
	Code    codes.Code
	Message string
	Field   string
}

// OverloadedMessage, together with the code Unavailable, marks a check that a node has shed. It is part of
// the protocol, and must not change.
const OverloadedMessage = "the node is overloaded; the check was not counted"

func (e *Error) Error() string { return e.Message }

func appendError(b []byte, e *Error) []byte {
	b = appendNumber(b, one, uint64(e.Code))
	b = appendString(b, two, e.Message)
	return appendString(b, three, e.Field)
}

func readError(s string) (*Error, error) {
	var e Error
	f := reader{rest: s}
	for f.next() {
		switch f.tag {
		case one | kindVarint:
			e.Code = codes.Code(f.number)
		case two | kindBytes:
			e.Message = f.bytes
		case three | kindBytes:
			e.Field = f.bytes
		}
	}
	return &e, f.err
}
