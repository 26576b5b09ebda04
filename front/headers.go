package front

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// maxInteger is the largest Integer of a structured field (RFC 9651, section 3.3.1). It has 15
// digits; a limit may have 16.
const maxInteger = 999_999_999_999_999

// SetHeaders sets the rate limit headers in the three common formats: RateLimit-* (times in seconds),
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
// set.
func SetHeaders(h http.Header, v *limit.Verdict, now time.Time) {
	if v.Rule == nil {
		return
	}
	limits := v.Limits()
	if limits == nil {
		limits = []limit.Verdict{*v}
	}
	var f fields
	f.text.Grow(textBytes + textBytesPerLimit*len(limits))
	var few [4]string
	names := policyNames(few[:0], limits)
	f.policies(limits, names, now)
	f.standings(limits, names, v, now)
	if counted(v) {
		f.triples(v, now)
	}
	f.copyTo(h, v.Allowed)
}

// counted reports whether the verdict's figures come from a counter.
func counted(v *limit.Verdict) bool {
	return v.Reason != limit.Unavailable && v.Reason != limit.MissingDimension
}

// waitOf returns how long a refused client has to wait, at least a millisecond, and whether waiting
// helps.
func waitOf(v *limit.Verdict) (time.Duration, bool) {
	return max(v.RetryAfter, time.Millisecond), v.HasWait()
}

// resetAt returns when the whole budget is available again, to the nearest millisecond.
func resetAt(v *limit.Verdict, now time.Time) time.Time {
	return time.Unix(0, v.ResetAt(now.UnixNano())).Round(time.Millisecond)
}

// reset returns the values of the Reset headers: how long a refused client has to wait, or when the
// whole budget of an admitted one is available again. helps is false if waiting does not help.
func reset(v *limit.Verdict, now time.Time) (in time.Duration, at time.Time, helps bool) {
	if v.Allowed {
		at = resetAt(v, now)
		return at.Sub(now).Round(time.Millisecond), at, v.Rule.Algorithm != limit.Concurrency
	}
	in, helps = waitOf(v)
	if v.RetryAfter == v.ResetAfter { // the wait is until the end of the window, which all clients share
		return in, resetAt(v, now), helps
	}
	return in, now.Add(in).Round(time.Millisecond), helps
}

// The usual values fit into textBytes, plus textBytesPerLimit for each limit.
const (
	textBytes         = 96
	textBytesPerLimit = 96
)

// fields builds the header values in one text. All values together then cost two allocations: the
// text, and the slice that holds them.
type fields struct {
	text strings.Builder
	ends [len(names)]int
	n    int
}

// names are the headers in the order in which fields builds them, in Go's canonical form.
var names = [...]string{
	"Ratelimit-Policy", "Ratelimit",
	"Ratelimit-Limit", "Ratelimit-Remaining", "X-Ratelimit-Limit", "X-Ratelimit-Remaining",
	"Ratelimit-Reset", "X-Ratelimit-Reset", // last, because they may be absent
}

// Indexes into names.
const (
	policyField    = 0
	remainingField = 3
)

// policies adds RateLimit-Policy, which describes the limits.
func (f *fields) policies(limits []limit.Verdict, names []string, now time.Time) {
	for i := range limits {
		rule := limits[i].Rule
		if rule.Shadow {
			continue
		}
		f.member(names[i])
		f.param(";q=", rule.Limit)
		if rule.Algorithm == limit.Concurrency {
			f.text.WriteString(`;qu="concurrent-requests"`)
		} else if w := rule.WindowSeconds(now.UnixNano()); w > 0 {
			f.param(";w=", w)
		}
	}
	f.end()
}

// standings adds RateLimit: what remains of each limit that has a counter.
func (f *fields) standings(limits []limit.Verdict, names []string, v *limit.Verdict, now time.Time) {
	for i := range limits {
		l := &limits[i]
		if l.Rule.Shadow || !counted(l) {
			continue
		}
		window, told := effectiveWindow(l, v, now)
		f.member(names[i])
		for _, keys := range [...]struct{ available, window string }{{";a=", ";w="}, {";r=", ";t="}} {
			f.param(keys.available, l.Remaining)
			if told {
				f.param(keys.window, window)
			}
		}
	}
	if f.text.Len() > f.start() { // an empty list must be left out: RFC 9651, section 4.1
		f.end()
	}
}

// effectiveWindow returns for how many seconds the client should make do with what remains of
// l, one of v's limits: at least 1. In a refusal, the window ends when the client may return.
func effectiveWindow(l, v *limit.Verdict, now time.Time) (seconds int64, told bool) {
	if l.Allowed != v.Allowed || l.Rule.Algorithm == limit.Concurrency {
		return 0, false
	}
	if l.Allowed {
		return max(1, wholeSeconds(l.EffectiveWindow(now.UnixNano()))), true
	}
	_, some := waitOf(v)
	wait, helps := waitOf(l)
	return wholeSeconds(wait), some && helps
}

func (f *fields) triples(v *limit.Verdict, now time.Time) {
	f.integer(v.Limit)
	f.integer(v.Remaining)
	f.repeat(2)
	if in, at, helps := reset(v, now); helps {
		f.integer(wholeSeconds(in))
		f.integer(unixCeil(at))
	}
}

// repeat adds the last n values once more, which is faster than formatting them again.
func (f *fields) repeat(n int) {
	for range n {
		f.text.WriteString(f.text.String()[f.ends[f.n-n-1]:f.ends[f.n-n]])
		f.end()
	}
}

// member begins the next member of a list.
func (f *fields) member(policy string) {
	if f.text.Len() > f.start() {
		f.text.WriteString(", ")
	}
	f.name(policy)
}

// name appends a policy's name as an RFC 9651 String. Rule names are printable ASCII; any other
// character would corrupt the header, and is replaced.
func (f *fields) name(s string) {
	f.text.WriteByte('"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			f.text.WriteByte('\\')
			f.text.WriteByte(c)
		case c < ' ' || c > '~':
			f.text.WriteByte('?')
		default:
			f.text.WriteByte(c)
		}
	}
	f.text.WriteByte('"')
}

func (f *fields) param(key string, value int64) {
	f.text.WriteString(key)
	f.number(value)
}

func (f *fields) integer(value int64) {
	f.number(value)
	f.end()
}

func (f *fields) number(n int64) {
	var digits [20]byte
	f.text.Write(strconv.AppendInt(digits[:0], min(max(n, 0), maxInteger), 10))
}

// start returns the offset of the value that is being written.
func (f *fields) start() int {
	if f.n == 0 {
		return 0
	}
	return f.ends[f.n-1]
}

// end ends a value.
func (f *fields) end() {
	f.ends[f.n] = f.text.Len()
	f.n++
}

// copyTo sets the headers that were built, and deletes the others. It marks RateLimit-Policy, as [markOf] describes.
func (f *fields) copyTo(h http.Header, admitted bool) {
	text, values := f.text.String(), make([]string, f.n+1)
	values[0], values[1] = text[:f.ends[0]], refusedMark
	if admitted {
		values[1] = admittedMark
	}
	h[names[policyField]] = values[:1:2]
	for i := 1; i < f.n; i++ {
		values[i+1] = text[f.ends[i-1]:f.ends[i]]
		h[names[i]] = values[i+1 : i+2 : i+2]
	}
	for _, name := range names[f.n:] {
		delete(h, name)
	}
}

// wholeSeconds rounds up, so that a client that waits as told does not return too early.
func wholeSeconds(d time.Duration) int64 {
	return ceilDiv(max(d, 0), time.Second)
}

func wholeMillis(d time.Duration) int64 {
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

// policyNames appends to names, which must be empty, how headers and problems call the limits: by
// the names of their rules. Names must differ, without regard to letter case. If rules of several
// tiers have the same name, the tier is put in front, as in metrics. The names of shadow limits are
// empty, because clients are not told about them.
func policyNames(names []string, limits []limit.Verdict) []string {
	unique := true
	for i := range limits {
		name := ""
		if r := limits[i].Rule; !r.Shadow {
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
