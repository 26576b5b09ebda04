// Package limitheaders sets the response headers that tell a client about its limits, and keeps them from a handler's changes.
package limitheaders

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// maxInteger is the largest Integer of a structured field (RFC 9651, section 3.3.1). It has 15
// digits; a limit may have 16.
const maxInteger = 999_999_999_999_999

// Set sets the rate limit headers in the three common formats: RateLimit-* (times in seconds),
// X-RateLimit-* (Reset is a Unix time), and RateLimit with RateLimit-Policy
// (draft-ietf-httpapi-ratelimit-headers-12). The last format lists all limits of the request, and the
// others show the most restrictive limit. Shadow limits are omitted.
//
// RateLimit contains the remaining quota and the effective window twice: as a and w, and as r and t
// for draft 11. Both drafts let clients ignore unknown parameters.
//
// A verdict without a rule sets no headers. A verdict without a counter sets only RateLimit-Policy;
// that happens if no node could decide, or if the request lacks a value that the rule counts by.
//
// A denial contains no times if waiting does not help, because clients would read any time as the time
// to retry. For the same reason, a denial shows no times for the limits that allowed the request. A
// concurrency limit and a denial with the reason [limit.InUse] never have times, because it is unknown
// when running requests end.
//
// A verdict with a rule replaces all headers of an earlier verdict, including those that it does not
// set. Set returns what [Pin] would, without reading the headers back from h.
func Set(h http.Header, v *limit.Verdict, now time.Time) Pinned {
	if v.Rule == nil {
		return Pin(h)
	}
	p := Pinned{values: formatHeaders(v, now), mark: refusedMark}
	p.left = p.values[remainingField]
	if v.Allowed {
		p.mark = admittedMark
	}
	p.copyTo(h)
	return p
}

// counted reports whether the verdict's figures come from a counter.
func counted(v *limit.Verdict) bool {
	return v.Reason != limit.Unavailable && v.Reason != limit.MissingDimension
}

// WaitOf returns how long a refused client has to wait, at least a millisecond, and whether waiting
// helps.
func WaitOf(v *limit.Verdict) (time.Duration, bool) {
	return max(v.RetryAfter, time.Millisecond), verdicts.HasWait(v)
}

// ResetAt returns when the whole budget is available again, to the nearest millisecond.
func ResetAt(v *limit.Verdict, now time.Time) time.Time {
	sinceEpoch := time.Duration(algorithm.ResetAt(v, now.UnixNano()))
	return time.Unix(0, int64(sinceEpoch.Round(time.Millisecond))) // faster than Time.Round
}

// reset returns the values of the Reset headers: how long a refused client has to wait, or when the
// whole budget of an admitted one is available again. helps is false if waiting does not help.
func reset(v *limit.Verdict, now time.Time) (in time.Duration, at time.Time, helps bool) {
	if v.Allowed {
		at = ResetAt(v, now)
		return at.Sub(now).Round(time.Millisecond), at, v.Rule.Algorithm != limit.Concurrency
	}
	in, helps = WaitOf(v)
	if v.RetryAfter == v.ResetAfter { // the wait is until the end of the window, which all clients share
		return in, ResetAt(v, now), helps
	}
	return in, now.Add(in).Round(time.Millisecond), helps
}

// names lists the headers, in Go's canonical form.
var names = [...]string{
	"Ratelimit-Policy", "Ratelimit",
	"Ratelimit-Limit", "Ratelimit-Remaining", "X-Ratelimit-Limit", "X-Ratelimit-Remaining",
	"Ratelimit-Reset", "X-Ratelimit-Reset",
}

// Indexes into names.
const (
	policyField    = 0
	standingField  = 1
	remainingField = 3
)

// formatHeaders returns a value for each of the names, or "" if the header is absent. The values are parts of one
// string, so that they cost one allocation.
func formatHeaders(v *limit.Verdict, now time.Time) [len(names)]string {
	limits := verdicts.Limits(v)
	var few [4]string
	policies := PolicyNames(few[:0], limits)

	b := make([]byte, 0, 512)
	b = appendPolicies(b, limits, policies, now)
	policyEnd := len(b)
	b = appendStandings(b, limits, policies, v, now)
	standingEnd := len(b)
	if !counted(v) {
		text := string(b)
		return [len(names)]string{text[:policyEnd], text[policyEnd:]}
	}
	b = appendInteger(b, v.Limit)
	limitEnd := len(b)
	b = appendInteger(b, v.Remaining)
	remainingEnd := len(b)
	resetEnd := len(b)
	if in, at, helps := reset(v, now); helps {
		b = appendInteger(b, WholeSeconds(in))
		resetEnd = len(b)
		b = appendInteger(b, unixCeil(at))
	}

	text := string(b)
	quota := text[standingEnd:limitEnd]
	remaining := text[limitEnd:remainingEnd]
	return [len(names)]string{
		text[:policyEnd], text[policyEnd:standingEnd],
		quota, remaining, quota, remaining,
		text[remainingEnd:resetEnd], text[resetEnd:],
	}
}

// appendPolicies appends the value of RateLimit-Policy, which describes the limits.
func appendPolicies(b []byte, limits []limit.Verdict, names []string, now time.Time) []byte {
	start := len(b)
	for i := range limits {
		rule := algorithm.RuleOf(limits[i].Rule)
		if rule.Shadow {
			continue
		}
		b = appendMember(b, start, names[i])
		b = appendParam(b, ";q=", rule.Limit)
		if rule.Algorithm == limit.Concurrency {
			b = append(b, `;qu="concurrent-requests"`...)
		} else if w := rule.WindowSeconds(now.UnixNano()); w > 0 {
			b = appendParam(b, ";w=", w)
		}
	}
	return b
}

// appendStandings appends the value of RateLimit, which tells what remains of each limit that has a counter.
func appendStandings(b []byte, limits []limit.Verdict, names []string, v *limit.Verdict, now time.Time) []byte {
	start := len(b)
	for i := range limits {
		l := &limits[i]
		if l.Rule.Shadow || !counted(l) {
			continue
		}
		window, told := effectiveWindow(l, v, now)
		b = appendMember(b, start, names[i])
		for _, keys := range [...]struct{ available, window string }{{";a=", ";w="}, {";r=", ";t="}} {
			b = appendParam(b, keys.available, l.Remaining)
			if told {
				b = appendParam(b, keys.window, window)
			}
		}
	}
	return b
}

// effectiveWindow returns for how many seconds the client should make do with what remains of
// l, one of v's limits: at least 1. In a refusal, the window ends when the client may return.
func effectiveWindow(l, v *limit.Verdict, now time.Time) (seconds int64, told bool) {
	if l.Allowed != v.Allowed || l.Rule.Algorithm == limit.Concurrency {
		return 0, false
	}
	if l.Allowed {
		return max(1, WholeSeconds(algorithm.EffectiveWindow(l, now.UnixNano()))), true
	}
	_, some := WaitOf(v)
	wait, helps := WaitOf(l)
	return WholeSeconds(wait), some && helps
}

// appendMember begins the next member of the list in b[start:], with a policy's name as an RFC 9651 String. Rule
// names are printable ASCII. Any other character would corrupt the header, and is replaced.
func appendMember(b []byte, start int, name string) []byte {
	if len(b) > start {
		b = append(b, ", "...)
	}
	b = append(b, '"')
	for i := range len(name) {
		switch c := name[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ' || c > '~':
			b = append(b, '?')
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

func appendParam(b []byte, key string, value int64) []byte {
	b = append(b, key...)
	return appendInteger(b, value)
}

// appendInteger appends the nearest number to n that is not negative and fits into a structured field.
func appendInteger(b []byte, n int64) []byte {
	return strconv.AppendInt(b, min(max(n, 0), maxInteger), 10)
}

// WholeSeconds rounds up, so that a client that waits as told does not return too early.
func WholeSeconds(d time.Duration) int64 {
	return ceilDiv(max(d, 0), time.Second)
}

func WholeMillis(d time.Duration) int64 {
	return ceilDiv(max(d, 0), time.Millisecond)
}

func ceilDiv(d, unit time.Duration) int64 {
	n := int64(d / unit)
	if d%unit > 0 {
		n++
	}
	return n
}

func unixCeil(t time.Time) int64 {
	if t.Nanosecond() > 0 {
		return t.Unix() + 1
	}
	return t.Unix()
}

// PolicyNames appends to names, which must be empty, how headers and problems call the limits: by
// the names of their rules. Names must differ, without regard to letter case. If rules of several
// tiers have the same name, the tier is put in front, as in metrics. The names of shadow limits are
// empty, because clients are not told about them.
func PolicyNames(names []string, limits []limit.Verdict) []string {
	unique := true
	for i := range limits {
		name := ""
		if r := algorithm.RuleOf(limits[i].Rule); !r.Shadow {
			name = r.Name
			unique = unique && !contains(names, name)
		}
		names = append(names, name)
	}
	if !unique {
		qualify(names, limits)
	}
	return names
}

// qualify replaces the names that occur more than once.
func qualify(names []string, limits []limit.Verdict) {
	var shared []int
	for i, name := range names {
		if name != "" && (contains(names[:i], name) || contains(names[i+1:], name)) {
			shared = append(shared, i)
		}
	}
	for _, i := range shared {
		names[i] = ""
	}
	for _, i := range shared {
		full := limits[i].Rule.FullName()
		name := full
		for n := 2; contains(names, name); n++ { // a tier may have both a and A
			name = fmt.Sprintf("%s~%d", full, n)
		}
		names[i] = name
	}
}

func contains(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}
