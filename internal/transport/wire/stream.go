package wire

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Bounds on a CheckStreamRequest: its calls, and what a client makes one of them. That
// has up to a key, a route and 32 attributes, each as long as package limit allows; how
// long their names and a tier's are that does not say. A node bounds the whole message.
const (
	MaxCalls     = 512
	MaxCallBytes = 64 << 10
)

// NodeHeader is the field of a stream's header that has the node's number, in decimal
// digits.
const NodeHeader = "ringlimit-node"

// ProtocolHeader is the field of a stream's header that has the version of the protocol, which is 1. A client
// refuses a node that does not send it.
const ProtocolHeader = "ringlimit-protocol"

// Call is one call on a stream: a check, unless it says otherwise.
type Call struct {
	ID      uint64
	Refund  bool
	Partial bool // of a refund: it is for some of the limits only, which it names
	Reserve bool
	Settle  bool
	Body    string // for ReadCheck, ReadRefund or ReadStreamSettle
	Terms   string // for ReadTerms; empty: the call has none
}

// AppendCall appends a call to a CheckStreamRequest: what AppendCheckCall or
// AppendRefundCall has written, with an id.
func AppendCall(b []byte, id uint64, call []byte) []byte {
	b, at := begin(b, one)
	return end(append(appendNumber(b, one, id), call...), at)
}

// AppendCheckCall writes a check for AppendCall.
func AppendCheckCall(b []byte, req *limit.Request) []byte {
	b, at := begin(b, two)
	return end(AppendCheck(b, req), at)
}

// AppendRefundCall writes a refund for AppendCall. With only, it is for some of the limits
// that req meets.
func AppendRefundCall(b []byte, req *limit.Request, only []*algorithm.Rule) []byte {
	if only == nil {
		b, at := begin(b, three)
		return end(AppendRefund(b, req), at)
	}
	b, at := begin(b, four)
	return end(appendOnly(AppendRefund(b, req), only), at)
}

// MaxCallSize bounds what AppendCall appends of a call that is for all limits.
func MaxCallSize(req *limit.Request) int {
	n := 172 + len(req.Key) + len(req.Route) + len(req.Tier) + maxLimitSize(req.Limit)
	for name, value := range req.Attributes {
		n += 20 + len(name) + len(value)
	}
	return n
}

// MaxOnlySize bounds how much is added by only.
func MaxOnlySize(only []*algorithm.Rule) (n int) {
	for _, r := range only {
		n += 20 + len(r.Name) + len(r.Tier)
	}
	return n
}

// AppendTimeout completes a CheckStreamRequest.
func AppendTimeout(b []byte, d time.Duration) []byte { return appendDuration(b, two, d) }

// ReadCalls reads a CheckStreamRequest and appends its calls. A timeout of 0 is
// none; a negative one is over. Its error is a *limit.InputError.
func ReadCalls(s string, calls []Call) (_ []Call, timeout time.Duration, err error) {
	var patience merged
	timed := false
	f := reader{rest: s, name: "request"}
	for f.next() {
		switch f.tag {
		case one | kindBytes:
			var c Call
			f.err = c.read(f.bytes)
			calls = append(calls, c)
		case two | kindBytes:
			patience.add(f.bytes)
			timed = true
		}
		if f.err == nil && len(calls) > MaxCalls {
			f.err = &limit.InputError{Field: "calls", Problem: "has more than 512 entries; split the batch"}
		}
	}
	if f.err != nil {
		return nil, 0, f.err
	}
	if timeout, err = readDuration(patience.String()); err != nil {
		return nil, 0, Malformed("timeout")
	}
	if timed && timeout == 0 {
		timeout = -1
	}
	return calls, timeout, nil
}

func (c *Call) read(s string) error {
	var body, terms merged
	kind := uint64(two) // a check
	f := reader{rest: s, name: "calls"}
	for f.next() {
		switch f.tag {
		case one | kindVarint:
			c.ID = f.number
		case two | kindBytes, three | kindBytes, four | kindBytes, five | kindBytes, six | kindBytes:
			if f.tag != kind|kindBytes { // in a oneof, a later field replaces a different one
				kind = f.tag &^ kindBytes
				body = merged{}
			}
			body.add(f.bytes)
		case seven | kindBytes:
			terms.add(f.bytes)
		}
	}
	c.Refund = kind == three || kind == four
	c.Partial = kind == four
	c.Reserve = kind == five
	c.Settle = kind == six
	c.Body = body.String()
	c.Terms = terms.String()
	return f.err
}

// AppendReply appends a verdict to the replies of a CheckStreamResponse.
func AppendReply(b []byte, id uint64, v *limit.Verdict, held Held, now time.Time, numbers *Numbers) []byte {
	b, reply := begin(b, one)
	b = appendNumber(b, one, id)
	b = appendNumber(b, four, uint64(v.Owner))
	b = appendNumber(b, five, held.Number)
	b = appendBool(b, six, held.AtOwner)
	b, at := begin(b, two)
	return end(end(AppendVerdict(b, v, now, numbers), at), reply)
}

// AppendReplyError appends an error to them.
func AppendReplyError(b []byte, id uint64, e *Error) []byte {
	b, reply := begin(b, one)
	b = appendNumber(b, one, id)
	b, at := begin(b, three)
	return end(end(appendError(b, e), at), reply)
}

// AppendTaken appends to a CheckStreamResponse how many messages were read.
func AppendTaken(b []byte, taken uint64) []byte { return appendNumber(b, two, taken) }

// AppendNewRules appends the rules that a CheckStreamResponse names for the first time.
func AppendNewRules(b []byte, numbers *Numbers) []byte { return numbers.take(b, three) }

// AppendFarewell says that the node is going to stop.
func AppendFarewell(b []byte) []byte { return appendBool(b, four, true) }

// Response is a CheckStreamResponse as a client reads it.
type Response struct {
	Replies  []Reply
	Taken    uint64
	Farewell bool
}

// Reply is the answer to one call: a verdict, or an error.
type Reply struct {
	ID   uint64
	Held Held
	Answer
}

// Answer is a verdict, or an error.
type Answer struct {
	Verdict limit.Verdict
	Err     *Error // nil: there is a verdict

	body string
}

// Read reads a CheckStreamResponse. It uses r.Replies again. rules is that of the
// stream.
func (r *Response) Read(s string, rules *Rules) error {
	*r = Response{Replies: r.Replies[:0]}
	f := reader{rest: s}
	for f.next() {
		switch f.tag {
		case one | kindBytes:
			r.Replies = append(r.Replies, Reply{Answer: Answer{body: f.bytes}})
		case two | kindVarint:
			r.Taken = f.number
		case three | kindBytes:
			f.err = rules.learn(f.bytes)
		case four | kindVarint:
			r.Farewell = f.number != 0
		}
	}
	err := f.err
	for i := 0; i < len(r.Replies) && err == nil; i++ { // now that all rules are known
		err = r.Replies[i].read(rules)
	}
	return err
}

func (r *Reply) read(rules *Rules) error {
	var owner uint32
	f := reader{rest: r.body}
	for f.next() {
		switch f.tag {
		case one | kindVarint:
			r.ID = f.number
		case two | kindBytes:
			f.err = readVerdict(f.bytes, &r.Verdict, rules)
		case three | kindBytes:
			r.Err, f.err = readError(f.bytes)
		case four | kindVarint:
			owner = uint32(f.number)
		case five | kindVarint:
			r.Held.Number = f.number
		case six | kindVarint:
			r.Held.AtOwner = f.number != 0
		}
	}
	r.Verdict.Owner = owner
	return f.err
}
