package wire

import (
	"fmt"
	"time"
	"unicode/utf8"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// Check is a CheckRequest or a RefundRequest as a client states it.
type Check struct {
	limit.Request        // without its IP
	IP            string // not parsed
	Explain       bool
	FullIP        string            // as it was sent, like IP
	Only          []*algorithm.Rule // of a refund: those that get it, by Name and Tier; nil: all limits

	gathered *limitField // only while the request is being read
}

// AppendCheck appends the fields of a CheckRequest. The cost of a request is
// written out; an absent one and 1 are the same.
func AppendCheck(b []byte, req *limit.Request) []byte {
	b = AppendRefund(b, req)
	b = appendNumber(b, n19, uint64(req.MaxDelay))
	return appendBool(b, seven, req.Peek)
}

// AppendRefund appends the fields of a RefundRequest.
func AppendRefund(b []byte, req *limit.Request) []byte {
	b = appendString(b, one, req.Key)
	b = appendLimit(b, req.Limit)
	b = appendString(b, two, req.Route)
	if req.Cost != 0 {
		b = appendPresent(b, three, uint64(max(req.Cost, 0))) // it is negative for a free request
	}
	b = appendString(b, four, req.Tier)
	if req.IP.IsValid() {
		b = appendString(b, five, req.IP.WithZone("").String())
	}
	if req.FullIP.IsValid() {
		b = appendString(b, n18, req.FullIP.WithZone("").String())
	}
	if req.Client != "" && requests.NamesNetwork(req) {
		b = appendString(b, n23, req.Client)
	}
	for name, value := range req.Attributes {
		var at int
		b, at = begin(b, six)
		b = appendString(b, one, name)
		b = appendString(b, two, value)
		b = end(b, at)
	}
	b = appendBool(b, nine, req.Claimed)
	b = appendBool(b, n20, req.Preflight)
	b = appendBool(b, n21, req.UnverifiedIP)
	b = appendBool(b, n22, req.Readable)
	return appendBool(b, n11, req.Secret)
}

// appendOnly appends the limits that get a refund.
func appendOnly(b []byte, only []*algorithm.Rule) []byte {
	for _, r := range only {
		b = appendNested(b, ten, &ringlimitv1.Rule{Name: r.Name, Tier: r.Tier})
	}
	return b
}

// ReadCheck reads a CheckRequest. Its error is a *limit.InputError.
func ReadCheck(s string, c *Check) error {
	*c = Check{}
	f := reader{rest: s, name: "request"}
	for f.next() {
		f.err = c.field(&f)
	}
	return c.finish(&f)
}

// ReadRefund reads a RefundRequest: a check without the fields that it does not know,
// and with the limits that get it. Its error is a *limit.InputError.
func ReadRefund(s string, c *Check) error {
	err := ReadCheck(s, c)
	c.Peek, c.Explain = false, false
	c.MaxDelay = 0
	if err == nil {
		err = c.readOnly(s)
	}
	return err
}

// readOnly reads what a check does not have of a message that is well-formed.
func (c *Check) readOnly(s string) error {
	f := reader{rest: s}
	for f.next() {
		if f.tag != ten|kindBytes {
			continue
		}
		var m ringlimitv1.Rule
		if err := readRequest(f.bytes, &m, nil); err != nil {
			return Malformed("only")
		}
		c.Only = append(c.Only, &algorithm.Rule{Name: m.Name, Tier: m.Tier})
		if len(c.Only) > limit.MaxLimits {
			return &limit.InputError{Field: "only", Problem: fmt.Sprintf("has more than %d entries", limit.MaxLimits)}
		}
	}
	return nil
}

// Malformed says that what is in a field, or the request, is no message.
func Malformed(field string) error {
	return &limit.InputError{Field: field, Problem: errMalformed.Error()}
}

func (c *Check) field(f *reader) (err error) {
	switch f.tag {
	case one | kindBytes:
		c.Key, err = text("key", f.bytes)
	case two | kindBytes:
		c.Route, err = text("route", f.bytes)
	case three | kindVarint:
		c.Cost, err = amount("cost", int64(f.number), 0)
		c.Cost = free.Encode(c.Cost)
	case four | kindBytes:
		c.Tier, err = text("tier", f.bytes)
	case five | kindBytes:
		c.IP, err = text("ip", f.bytes)
	case n18 | kindBytes:
		c.FullIP, err = text("full_ip", f.bytes)
	case n23 | kindBytes:
		c.Client, err = text("key_network", f.bytes)
	case six | kindBytes:
		err = c.attribute(f.bytes)
	case seven | kindVarint:
		c.Peek = f.number != 0
	case eight | kindVarint:
		c.Explain = f.number != 0
	case nine | kindVarint:
		c.Claimed = f.number != 0
	case n20 | kindVarint:
		c.Preflight = f.number != 0
	case n21 | kindVarint:
		c.UnverifiedIP = f.number != 0
	case n11 | kindVarint:
		c.Secret = f.number != 0
	case n22 | kindVarint:
		c.Readable = f.number != 0
	case n19 | kindVarint:
		c.MaxDelay = time.Duration(f.number)
	case n14 | kindBytes:
		err = c.addLimit(f.bytes)
	}
	return err
}

// text holds a string to what protobuf says of strings.
func text(name, s string) (string, error) {
	if !utf8.ValidString(s) {
		return "", errNotUTF8(name)
	}
	return s, nil
}

func errNotUTF8(name string) error {
	return &limit.InputError{Field: name, Problem: "is not valid UTF-8"}
}

// amount is for a cost or an estimate that is there: 0 is no default then.
func amount(name string, n, least int64) (int64, error) {
	if n < least || n > limit.MaxCost {
		return 0, &limit.InputError{Field: name, Problem: fmt.Sprintf("is %d; it must be an integer from %d to %d", n, least, int64(limit.MaxCost))}
	}
	return n, nil
}

// attribute reads an entry of the map. Of two with one name the later one counts,
// as protobuf says.
func (c *Check) attribute(s string) error {
	var name, value string
	f := reader{rest: s, name: "attributes"}
	for f.next() {
		switch f.tag {
		case one | kindBytes:
			name, f.err = text("attributes", f.bytes)
		case two | kindBytes:
			value, f.err = text("attributes."+name, f.bytes)
		}
	}
	if f.err != nil {
		return f.err
	}
	return c.set(name, value)
}

func (c *Check) set(name, value string) error {
	if c.Attributes == nil {
		c.Attributes = map[string]string{}
	}
	if c.Attributes[name] = value; len(c.Attributes) > limit.MaxAttributes {
		return &limit.InputError{Field: "attributes", Problem: fmt.Sprintf("has more than %d entries", limit.MaxAttributes)}
	}
	return nil
}
