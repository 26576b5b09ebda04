package wire

import (
	"fmt"

	"github.com/ringlimit/ringlimit/limit"
)

// Reset is a ResetRequest as a client states it.
type Reset struct {
	Check
	Rule        string
	Domain      string
	Descriptors []string
}

// AppendReset appends the fields of a ResetRequest for a client.
func AppendReset(b []byte, req limit.Request, rule string) []byte {
	req.Cost = 0
	b = appendString(AppendRefund(b, &req), ten, rule)
	return appendBool(b, n15, req.Literal)
}

// AppendResetDescriptors appends the fields of a ResetRequest for Envoy's descriptors.
func AppendResetDescriptors(b []byte, domain string, descriptors []string) []byte {
	return appendStrings(appendString(b, n12, domain), n13, descriptors)
}

// ReadReset reads a ResetRequest. Its error is a *limit.InputError.
func ReadReset(s string) (*Reset, error) {
	r := new(Reset)
	err := eachField(s, "request", func(f field) (err error) {
		switch f.tag {
		case ten | kindBytes:
			r.Rule, err = text("rule", f.bytes)
		case n12 | kindBytes:
			r.Domain, err = text("domain", f.bytes)
		case n13 | kindBytes:
			err = r.addDescriptor(f.bytes)
		case n15 | kindVarint:
			r.Literal = f.number != 0
		default:
			err = r.field(&f)
		}
		return err
	})
	if err != nil {
		return r, err
	}
	// A ResetRequest has no such fields.
	r.Preflight = false
	r.UnverifiedIP = false
	return r, r.finishLimit()
}

func (r *Reset) addDescriptor(s string) error {
	if len(r.Descriptors) == limit.MaxLimits {
		return &limit.InputError{Field: "descriptors", Problem: fmt.Sprintf("has more than %d entries", limit.MaxLimits)}
	}
	descriptor, err := text("descriptors", s)
	r.Descriptors = append(r.Descriptors, descriptor)
	return err
}

// AppendResetResult appends the fields of a ResetResponse.
func AppendResetResult(b []byte, result *limit.ResetResult) []byte {
	b = appendStrings(b, one, result.Rules)
	b = appendStrings(b, two, result.UnreachedNodes)
	b = appendStrings(b, three, result.UnreachedRegions)
	for _, l := range result.Cleared {
		var at int
		b, at = begin(b, four)
		b = appendString(b, one, l.Rule)
		b = appendString(b, two, l.Tier)
		b = end(b, at)
	}
	b = appendBool(b, five, result.Global)
	return appendBool(b, six, result.Blocked)
}

// ReadResetResult reads a ResetResponse.
func ReadResetResult(s string) (limit.ResetResult, error) {
	var result limit.ResetResult
	err := eachField(s, "response", func(f field) error {
		switch f.tag {
		case one | kindBytes:
			result.Rules = append(result.Rules, f.bytes)
		case two | kindBytes:
			result.UnreachedNodes = append(result.UnreachedNodes, f.bytes)
		case three | kindBytes:
			result.UnreachedRegions = append(result.UnreachedRegions, f.bytes)
		case four | kindBytes:
			l, err := readClearedLimit(f.bytes)
			result.Cleared = append(result.Cleared, l)
			return err
		case five | kindVarint:
			result.Global = f.number != 0
		case six | kindVarint:
			result.Blocked = f.number != 0
		}
		return nil
	})
	return result, err
}

func readClearedLimit(s string) (limit.ClearedLimit, error) {
	var l limit.ClearedLimit
	err := eachField(s, "cleared", func(f field) error {
		switch f.tag {
		case one | kindBytes:
			l.Rule = f.bytes
		case two | kindBytes:
			l.Tier = f.bytes
		}
		return nil
	})
	return l, err
}

// appendStrings appends a repeated field. An empty string is an entry, too.
func appendStrings(b []byte, tag uint64, list []string) []byte {
	for _, s := range list {
		var at int
		b, at = begin(b, tag)
		b = end(append(b, s...), at)
	}
	return b
}
