package respond

import (
	"net/http"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// Problem types of draft-ietf-httpapi-ratelimit-headers-12, section 8.
const (
	typeQuotaExceeded   = "https://iana.org/assignments/http-problem-types#quota-exceeded"
	typeReducedCapacity = "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity"
)

const maxJitter = 10 * time.Second

// Deny sets the headers for a denied request, including Retry-After, and returns the response body.
// The argument random, in [0, 1), adds jitter to the header; see [RetryAfter]. The figures in the body
// are exact.
func Deny(h http.Header, v *limit.Verdict, now time.Time, random float64) *front.Problem {
	limitheaders.Set(h, v, now)
	if seconds := RetryAfter(v, random); seconds > 0 {
		h.Set("Retry-After", strconv.FormatInt(seconds, 10))
	}
	return denial(v)
}

// RetryAfter returns the value of the Retry-After header for a denied request, in whole seconds and at
// least 1. It returns 0 if waiting does not help, in which case the header is omitted.
//
// If the rule has retry_jitter, the wait is spread over [wait, wait + min(wait, 10 s)), so that
// clients that were denied together do not retry together. A denial with the reason [limit.InUse] or
// [limit.TooManyHolds] has no known wait, so the result is 1, or 1 or 2 with retry_jitter.
func RetryAfter(v *limit.Verdict, random float64) int64 {
	wait, helps := limitheaders.WaitOf(v)
	jitter := v.Rule != nil && v.Rule.Jitter
	switch {
	case v.Allowed:
		return 0
	case verdicts.WaitsForHolds(v.Reason) && jitter:
		return 1 + int64(2*random)
	case verdicts.WaitsForHolds(v.Reason), v.Reason == limit.Unavailable:
		return 1 // the wait is unknown, so try again soon
	case !helps:
		return 0
	}
	if jitter {
		wait += time.Duration(random * float64(min(wait, maxJitter)))
	}
	return limitheaders.WholeSeconds(wait)
}

func denial(v *limit.Verdict) *front.Problem {
	p := &front.Problem{Type: typeQuotaExceeded, Title: "Too Many Requests", Status: front.Status(v)}
	switch v.Reason {
	case limit.Unavailable:
		p.Type, p.Title = typeReducedCapacity, http.StatusText(p.Status)
		p.Detail = "the node that counts this limit could not be reached, and the rule fails closed"
	case limit.MissingDimension:
		p.Type = "about:blank"
		p.Detail = "the request lacks a value that this limit counts by"
	case limit.CostExceedsLimit:
		p.Detail = "the request costs more than this limit can ever allow"
	case limit.InUse:
		p.Detail = "the limit is reserved by requests that are still running; try again when one of them has finished"
	case limit.Blocked:
		p.Detail = "the client is blocked"
	case limit.TurnTooLate:
		p.Detail = "too many requests are waiting, so this request's turn would come too late"
	case limit.TooManyHolds:
		p.Detail = "too many requests are still running; try again when some of them have finished"
	}
	if v.Rule != nil {
		describe(p, v)
	}
	return p
}

// describe adds the rules that refuse, and the figures of the one that the verdict shows. Limit and
// window are those of RateLimit-Policy.
func describe(p *front.Problem, v *limit.Verdict) {
	p.Policies = violatedPolicies(v)
	p.Limit = &v.Rule.Limit
	p.Window = window(algorithm.RuleOf(v.Rule))
	if wait, helps := limitheaders.WaitOf(v); helps {
		p.RetryAfter = limitheaders.WholeSeconds(wait)
	}
}

// violatedPolicies returns the names of the limits that refuse: those whose quota is exceeded
// or, if there are none, those that no node could decide.
func violatedPolicies(v *limit.Verdict) []string {
	limits := v.Limits()
	if limits == nil {
		return []string{v.Rule.Name}
	}
	var violated []string
	var few [4]string
	for i, name := range limitheaders.PolicyNames(few[:0], limits) {
		l := &limits[i]
		if about := (l.Reason == limit.Unavailable) == (v.Reason == limit.Unavailable); about && !l.Allowed && !l.Rule.Shadow {
			violated = append(violated, name)
		}
	}
	return violated
}

// window returns the rule's window in the syntax of rule files, in one unit; "" if it has none.
func window(r *algorithm.Rule) string {
	switch {
	case r.Algorithm == limit.Concurrency:
		return ""
	case r.Calendar != limit.NoCalendar:
		return r.Calendar.String()
	case r.Window%time.Second == 0:
		return strconv.FormatInt(int64(r.Window/time.Second), 10) + "s"
	case r.Window%time.Millisecond == 0:
		return strconv.FormatInt(r.Window.Milliseconds(), 10) + "ms"
	}
	return r.Window.String()
}
