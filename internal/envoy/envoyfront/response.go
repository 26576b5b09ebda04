package envoyfront

import (
	"cmp"
	"math"
	"strconv"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/verdicts"
)

var units = map[descriptor.Unit]rls.RateLimitResponse_RateLimit_Unit{
	descriptor.Second: rls.RateLimitResponse_RateLimit_SECOND,
	descriptor.Minute: rls.RateLimitResponse_RateLimit_MINUTE,
	descriptor.Hour:   rls.RateLimitResponse_RateLimit_HOUR,
	descriptor.Day:    rls.RateLimitResponse_RateLimit_DAY,
	descriptor.Week:   rls.RateLimitResponse_RateLimit_WEEK,
	descriptor.Month:  rls.RateLimitResponse_RateLimit_MONTH,
	descriptor.Year:   rls.RateLimitResponse_RateLimit_YEAR,
}

func code(over bool) rls.RateLimitResponse_Code {
	if over {
		return rls.RateLimitResponse_OVER_LIMIT
	}
	return rls.RateLimitResponse_OK
}

func (s *Service) response(in *rls.RateLimitRequest, req *descriptor.Request, resp *descriptor.Response) *rls.RateLimitResponse {
	if resp.Banned {
		return s.bannedResponse(req, resp)
	}
	out := &rls.RateLimitResponse{
		OverallCode: code(resp.Refused && !req.Shadow),
		Statuses:    make([]*rls.RateLimitResponse_DescriptorStatus, len(resp.Statuses)),
	}
	for i := range resp.Statuses {
		out.Statuses[i] = s.status(&req.Descriptors[i], &resp.Statuses[i])
	}
	if s.cfg.PerUnitHeaders {
		out.ResponseHeadersToAdd = perUnitHeaders(out.Statuses)
	}
	if s.cfg.Headers != nil {
		out.ResponseHeadersToAdd = append(out.ResponseHeadersToAdd, s.cfg.Headers.of(out, resp)...)
	}
	if out.OverallCode == rls.RateLimitResponse_OVER_LIMIT {
		out.ResponseHeadersToAdd = append(out.ResponseHeadersToAdd, retryHeaders(resp, s.cfg.MaxRetryWait)...)
	}
	if s.cfg.RequestHeaders != nil {
		out.RequestHeadersToAdd = s.cfg.RequestHeaders.of(out, resp)
	}
	if s.cfg.Metadata {
		out.DynamicMetadata = metadataOf(in, req, resp)
	}
	if resp.Hold != "" {
		nameHold(out, resp.Hold)
	}
	return out
}

// denial returns a response that denies all descriptors of a request, and names no limit.
func denial(req *descriptor.Request, headers []*core.HeaderValue) *rls.RateLimitResponse {
	out := &rls.RateLimitResponse{OverallCode: rls.RateLimitResponse_OVER_LIMIT, ResponseHeadersToAdd: headers}
	for range req.Descriptors {
		out.Statuses = append(out.Statuses, &rls.RateLimitResponse_DescriptorStatus{Code: rls.RateLimitResponse_OVER_LIMIT})
	}
	return out
}

func (s *Service) bannedResponse(req *descriptor.Request, resp *descriptor.Response) *rls.RateLimitResponse {
	headers := retryHeaders(resp, s.cfg.MaxRetryWait)
	if resp.BanLeft > 0 {
		headers = append(headers, &core.HeaderValue{Key: "Retry-After", Value: strconv.FormatInt(wholeSeconds(resp.BanLeft), 10)})
	}
	return denial(req, headers)
}

// wholeSeconds rounds up.
func wholeSeconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func (s *Service) status(d *descriptor.Descriptor, is *descriptor.Status) *rls.RateLimitResponse_DescriptorStatus {
	out := &rls.RateLimitResponse_DescriptorStatus{Code: code(is.Over())}
	if !is.Counts() {
		if is.Limit != nil {
			out.LimitRemaining = math.MaxUint32
		}
		return out
	}
	rate := is.Limit.Told()
	out.CurrentLimit = &rls.RateLimitResponse_RateLimit{Name: is.Limit.Name, RequestsPerUnit: rate.Requests, Unit: units[rate.Unit]}
	if rate.Multiplier > 1 {
		out.CurrentLimit.UnitMultiplier = wrapperspb.UInt32(rate.Multiplier)
	}
	// Envoy makes Retry-After of it, so for a refusal it is the time until the request would pass.
	reset := cmp.Or(is.RetryAfter, is.ResetAfter)
	if verdicts.WaitsForHolds(is.Reason) { // nobody knows when other requests end
		reset = time.Second
	}
	out.DurationUntilReset = &durationpb.Duration{Seconds: wholeSeconds(reset)}
	if is.Allowed {
		left := is.Remaining
		if !d.Negative && (is.Charged || !s.cfg.Uncharged) {
			left -= is.Units(d)
		}
		out.LimitRemaining = uint32(min(max(left, 0), math.MaxUint32))
	}
	return out
}
