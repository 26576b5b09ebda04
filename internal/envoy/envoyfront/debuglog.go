package envoyfront

import (
	"fmt"
	"strings"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

// logDescriptors writes a debug line for each descriptor, with the limit that it matched.
func (s *Service) logDescriptors(req *descriptor.Request, resp *descriptor.Response, out *rls.RateLimitResponse) {
	for i := range resp.Statuses {
		d := &req.Descriptors[i]
		log := s.cfg.Logger.With("domain", fmt.Sprintf("%.128s", req.Domain), "descriptor", pairsText(d.Pairs, resp.Hasher))
		status := &resp.Statuses[i]
		_, settles := d.HoldID()
		switch {
		case resp.Banned:
			log.Debug("descriptor belongs to a call that a ban denies")
		case settles:
			log.Debug("descriptor settles a hold")
		case resp.UnknownDomain:
			log.Debug("descriptor matches no limit", "reason", "the domain is unknown")
		case status.Replaced:
			log.Debug("descriptor matches a limit that another limit of the call replaces")
		case status.Limit == nil:
			log.Debug("descriptor matches no limit")
		case status.Limit.Unlimited:
			log.Debug("descriptor matches a limit", "limit", status.Entry.HashedName(resp.Hasher), "unlimited", true)
		default:
			name := "override"
			if status.Entry != nil {
				name = status.Entry.HashedName(resp.Hasher)
			}
			answer := out.Statuses[i]
			log.Debug("descriptor matches a limit", "limit", name,
				"requests_per_unit", answer.CurrentLimit.RequestsPerUnit, "unit", answer.CurrentLimit.Unit.String(),
				"unit_multiplier", max(1, answer.CurrentLimit.UnitMultiplier.GetValue()),
				"shadow_mode", status.Limit.Rule.Shadow, "quota_mode", status.Quota,
				"hits", d.Hits, "code", answer.Code.String(), "remaining", answer.LimitRemaining)
		}
	}
}

// pairsText returns the pairs as `ringlimit rules explain --descriptor` takes them: "plan=free,user=ann". It cuts
// long keys and values, and leaves out the id of a hold, with which a reader of the log could settle the hold.
func pairsText(pairs []descriptor.Pair, h descriptor.Hasher) string {
	texts := make([]string, len(pairs))
	for i, p := range pairs {
		if p.Key == descriptor.HoldKey {
			p.Value = ""
		}
		texts[i] = fmt.Sprintf("%.256s=%.256s", p.Key, p.Hashed(h).Value)
	}
	return strings.Join(texts, ",")
}
