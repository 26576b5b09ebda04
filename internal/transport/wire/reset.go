package wire

import (
	"fmt"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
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
	return appendMessage(b, &ringlimitv1.ResetRequest{Domain: domain, Descriptors: descriptors})
}

// ReadReset reads a ResetRequest. Its error is a *limit.InputError.
func ReadReset(s string) (*Reset, error) {
	r := new(Reset)
	f := reader{rest: s, name: "request"}
	for f.next() {
		switch f.tag {
		case ten | kindBytes:
			r.Rule, f.err = text("rule", f.bytes)
		case n12 | kindBytes:
			r.Domain, f.err = text("domain", f.bytes)
		case n13 | kindBytes:
			f.err = r.addDescriptor(f.bytes)
		case n15 | kindVarint:
			r.Literal = f.number != 0
		default:
			f.err = r.field(&f)
		}
	}
	// A ResetRequest has no such fields.
	r.Preflight = false
	r.UnverifiedIP = false
	return r, r.finish(&f)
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
	m := &ringlimitv1.ResetResponse{
		Rules: result.Rules, UnreachedNodes: result.UnreachedNodes, UnreachedRegions: result.UnreachedRegions,
		Global: result.Global, Blocked: result.Blocked,
	}
	for _, l := range result.Cleared {
		m.Cleared = append(m.Cleared, &ringlimitv1.ClearedLimit{Rule: l.Rule, Tier: l.Tier})
	}
	return appendMessage(b, m)
}

// ReadResetResult reads a ResetResponse.
func ReadResetResult(s string) (limit.ResetResult, error) {
	var m ringlimitv1.ResetResponse
	err := readResponse(s, &m)
	result := limit.ResetResult{
		Rules: m.Rules, UnreachedNodes: m.UnreachedNodes, UnreachedRegions: m.UnreachedRegions,
		Global: m.Global, Blocked: m.Blocked,
	}
	for _, l := range m.Cleared {
		result.Cleared = append(result.Cleared, limit.ClearedLimit{Rule: l.Rule, Tier: l.Tier})
	}
	return result, err
}
