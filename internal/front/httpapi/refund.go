package httpapi

import (
	"context"
	"net/http"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// maxRefundedRules is how many rules the field "only" of a refund may name.
const maxRefundedRules = 1000

func (s *server) refund(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := s.readCheck(buf, w, r, refundFields)
	if err != nil {
		return err
	}
	v, err := s.refundRequest(r.Context(), &req)
	if err != nil {
		return respond.RefundFailure(err)
	}
	buf.response = appendVerdict(buf.response[:0], &v, nil, s.gate.Now())
	return nil
}

// refundRequest trusts the caller about which limits have charged the check.
func (s *server) refundRequest(ctx context.Context, req *checkRequest) (limit.Verdict, error) {
	if req.only == nil {
		return s.Checker.Refund(ctx, req.Request)
	}
	// The first entry stands for the limits that were not charged. Without it, the Go client would refund all limits.
	limits := []limit.Verdict{{Rule: &limit.Rule{Shadow: true}}}
	for _, name := range req.only {
		rule := &algorithm.Rule{Name: name, Tier: verdicts.AnyTier}
		limits = append(limits, limit.Verdict{Allowed: true, Source: limit.SourceOwner, Rule: rule.Public()})
	}
	return s.Checker.RefundCharged(ctx, req.Request, limit.Combine(limits))
}

// only reads the field "only". An empty list is refused, because it could be meant as all rules or as none.
func (d *decoder) only() ([]string, error) {
	names, err := d.strings("only", maxRefundedRules)
	if err == nil && len(names) == 0 {
		err = &limit.InputError{Field: "only", Problem: "is empty; name at least one rule, or leave it out to refund all limits"}
	}
	return names, err
}

// appendRuleKinds adds the fields "per_address" and "delayed" to the decision at the end of b. They tell middleware in
// another process which limits keep counting if an inner middleware denies the request.
func appendRuleKinds(b []byte, v *limit.Verdict) []byte {
	if v.Rule == nil && v.Limits() == nil {
		return b
	}
	limits := verdicts.Limits(v)
	b = append(b[:len(b)-1], `,"per_address":`...)
	b = appendRuleNames(b, limits, func(l limit.Verdict) bool { return l.Rule.PerAddress })
	if v.Delay > 0 {
		b = append(b, `,"delayed":`...)
		b = appendRuleNames(b, limits, func(l limit.Verdict) bool { return l.Rule.Algorithm == limit.LeakyBucket })
	}
	return append(b, '}')
}

// appendRuleNames appends a JSON list with the names of the limits for which include returns true.
func appendRuleNames(b []byte, limits []limit.Verdict, include func(limit.Verdict) bool) []byte {
	b = append(b, '[')
	start := len(b)
	for i := range limits {
		if !include(limits[i]) {
			continue
		}
		if len(b) > start {
			b = append(b, ',')
		}
		b, _ = jsontext.AppendQuote(b, limits[i].Rule.Name)
	}
	return append(b, ']')
}
