package httpfront

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// pushbackHeader is the trailer that replaces the backoff of a gRPC client's retry policy.
	pushbackHeader = "Grpc-Retry-Pushback-Ms"
	doNotRetry     = "-1"

	// defaultMaxPushback keeps a call without a deadline from hanging until a daily quota returns.
	defaultMaxPushback = time.Minute
)

// setPushback tells the client of a denied call when to retry, or not to retry. h has the denial's other headers.
func (l *Limiter) setPushback(h http.Header, r *http.Request, p *front.Problem, v *limit.Verdict) {
	patience := l.patienceOf(r)
	seconds, _ := strconv.ParseInt(h.Get("Retry-After"), 10, 64)
	retryAfter := time.Duration(seconds) * time.Second
	wait, _ := limitheaders.WaitOf(v)
	isKnown := v.Rule != nil && v.Reason != limit.Unavailable && !verdicts.WaitsForHolds(v.Reason)
	switch {
	case retryAfter == 0 && p.Status == http.StatusTooManyRequests:
		h.Set(pushbackHeader, doNotRetry) // waiting does not help
	case retryAfter == 0, !isKnown && retryAfter > patience:
		// The client's own backoff may still succeed.
	case !isKnown:
		h.Set(pushbackHeader, formatMillis(retryAfter))
	case wait > patience:
		h.Set(pushbackHeader, doNotRetry) // so that the caller sees the denial, and not a timeout
	case wait < time.Second, retryAfter > patience:
		h.Set(pushbackHeader, formatMillis(wait))
	default:
		h.Set(pushbackHeader, formatMillis(retryAfter)) // it has the jitter
	}
}

func formatMillis(d time.Duration) string { return strconv.FormatInt(limitheaders.WholeMillis(d), 10) }

// patienceOf returns the longest time that a call may wait for its retry.
func (l *Limiter) patienceOf(r *http.Request) time.Duration {
	patience := cmp.Or(max(l.gate.MaxRetryWait, 0), defaultMaxPushback)
	deadline, hasDeadline := gate.WithCallersDeadline(r.Context()).Deadline()
	if hasDeadline {
		patience = min(patience, time.Until(deadline))
	}
	// In front of a gRPC server, nothing has put the deadline into the context yet.
	timeout, hasTimeout := parseGRPCTimeout(r.Header.Get("Grpc-Timeout"))
	if hasTimeout {
		patience = min(patience, timeout)
	}
	return patience
}

// parseGRPCTimeout reads a number and a unit, such as 500m. It reports false for more than a Duration holds.
func parseGRPCTimeout(text string) (time.Duration, bool) {
	if text == "" {
		return 0, false
	}
	units := map[byte]string{'H': "h", 'M': "m", 'S': "s", 'm': "ms", 'u': "us", 'n': "ns"}
	last := len(text) - 1
	timeout, err := time.ParseDuration(text[:last] + units[text[last]])
	return timeout, err == nil
}
