package envoyfront

import (
	"fmt"
	"slices"
	"strings"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/limit"
)

// Headers holds the names of the headers that describe the limit that a request is closest to
// exceeding.
type Headers struct{ Limit, Remaining, Reset string }

// of returns the headers of the last ordinary limit that refuses, or else of the first with the least left.
func (h *Headers) of(out *rls.RateLimitResponse, resp *descriptor.Response) []*core.HeaderValue {
	var shown *rls.RateLimitResponse_DescriptorStatus
	for i, s := range out.Statuses {
		is := &resp.Statuses[i]
		if is.Counts() && (shown == nil || s.LimitRemaining < shown.LimitRemaining || is.Over() && !is.Quota) {
			shown = s
		}
	}
	if shown == nil {
		return nil
	}
	return []*core.HeaderValue{
		{Key: h.Limit, Value: fmt.Sprint(shown.CurrentLimit.RequestsPerUnit)},
		{Key: h.Remaining, Value: fmt.Sprint(shown.LimitRemaining)},
		{Key: h.Reset, Value: fmt.Sprint(shown.DurationUntilReset.Seconds)},
	}
}

// retryHeaders returns X-Should-Retry: false if the client should not retry a denied request.
func retryHeaders(resp *descriptor.Response, maxWait time.Duration) []*core.HeaderValue {
	if limitheaders.ShouldRetry(&limit.Verdict{RetryAfter: resp.Wait()}, maxWait) {
		return nil
	}
	return []*core.HeaderValue{{Key: limitheaders.ShouldRetryHeader, Value: "false"}}
}

// perUnitHeaders returns two headers for each unit of time, such as RateLimit-Limit-Minutes and
// RateLimit-Remaining-Minutes. They describe the first limit of that unit with the least left.
func perUnitHeaders(statuses []*rls.RateLimitResponse_DescriptorStatus) (headers []*core.HeaderValue) {
	var suffixes []string
	closest := map[string]*rls.RateLimitResponse_DescriptorStatus{}
	for _, s := range statuses {
		if s.CurrentLimit.GetUnit() == rls.RateLimitResponse_RateLimit_UNKNOWN {
			continue
		}
		suffix := unitSuffix(s.CurrentLimit)
		if !slices.Contains(suffixes, suffix) {
			suffixes = append(suffixes, suffix)
		}
		if closest[suffix] == nil || s.LimitRemaining < closest[suffix].LimitRemaining {
			closest[suffix] = s
		}
	}
	for _, suffix := range suffixes {
		s := closest[suffix]
		headers = append(headers,
			&core.HeaderValue{Key: "RateLimit-Limit-" + suffix, Value: fmt.Sprint(s.CurrentLimit.RequestsPerUnit)},
			&core.HeaderValue{Key: "RateLimit-Remaining-" + suffix, Value: fmt.Sprint(s.LimitRemaining)})
	}
	return headers
}

// unitSuffix returns "Minutes" for a limit per minute, and "30Seconds" for a limit per 30 seconds.
func unitSuffix(l *rls.RateLimitResponse_RateLimit) string {
	unit := l.Unit.String()
	suffix := unit[:1] + strings.ToLower(unit[1:]) + "s"
	if l.UnitMultiplier != nil {
		return fmt.Sprint(l.UnitMultiplier.Value) + suffix
	}
	return suffix
}
