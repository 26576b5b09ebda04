package httpapi

import (
	"context"
	"net/http"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// maxRefundedRules is how many rules the field "only" of a refund may name.
const maxRefundedRules = 1000

func (s *server) refund(w http.ResponseWriter, r *http.Request) {
	buf := s.getBuffers()
	defer s.putBuffers(buf)
	req, err := s.readCheck(buf, w, r, refundFields)
	if err != nil {
		s.gate.Problem(err).Write(w)
		return
	}
	v, err := s.refundCost(r.Context(), &req)
	if err != nil {
		s.gate.Problem(err).Write(w)
		return
	}
	buf.response = appendVerdict(buf.response[:0], &v, nil, s.gate.Now())
	s.writeJSON(w, http.StatusOK, buf.response)
}

// refundCost returns status 503 if the refund was not sent, because then the node is about to
// stop. For a refund that may be lost see respond.ProblemOf.
func (s *server) refundCost(ctx context.Context, req *checkRequest) (v limit.Verdict, err error) {
	if req.only == nil {
		v, err = s.Checker.Refund(ctx, req.Request)
	} else {
		v, err = s.refundOnly(ctx, req.Request, req.only)
	}
	if err != nil && respond.ProblemOf(err).Status == http.StatusInternalServerError {
		err = front.NewProblem(http.StatusServiceUnavailable, "", "the refund was not sent")
	}
	return v, err
}

// refundOnly refunds the limits with the given names. It trusts the caller that a check has charged them.
func (s *server) refundOnly(ctx context.Context, req limit.Request, names []string) (limit.Verdict, error) {
	// The first entry stands for the limits that were not charged. Without it, the Go client would refund all limits.
	limits := []limit.Verdict{{Rule: &limit.Rule{Shadow: true}}}
	for _, name := range names {
		rule := &algorithm.Rule{Name: name, Tier: verdicts.AnyTier}
		limits = append(limits, limit.Verdict{Allowed: true, Source: limit.SourceOwner, Rule: rule.Public()})
	}
	return s.Checker.RefundCharged(ctx, req, limit.Combine(limits))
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
	limits := v.Limits()
	if limits == nil {
		if v.Rule == nil {
			return b
		}
		limits = []limit.Verdict{*v}
	}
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
