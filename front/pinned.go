package front

import (
	"math"
	"net/http"
	"strconv"
	"strings"
)

// IsLimitHeader reports whether name, in any letter case, is one of the headers that [SetHeaders] sets.
func IsLimitHeader(name string) bool { return fieldOf(name) >= 0 }

// fieldOf returns the index of a header in names, ignoring case, or -1.
func fieldOf(name string) int {
	for i, known := range names[:] {
		if len(name) == len(known) && strings.EqualFold(name, known) {
			return i
		}
	}
	return -1
}

// canonicalFieldOf is like fieldOf for a name in canonical form. It is much faster.
func canonicalFieldOf(name string) int {
	switch name {
	case "Ratelimit-Policy":
		return 0
	case "Ratelimit":
		return 1
	case "Ratelimit-Limit":
		return 2
	case "Ratelimit-Remaining":
		return 3
	case "X-Ratelimit-Limit":
		return 4
	case "X-Ratelimit-Remaining":
		return 5
	case "Ratelimit-Reset":
		return 6
	case "X-Ratelimit-Reset":
		return 7
	}
	return -1
}

// The marks by which SetHeaders records its verdict.
const (
	admittedMark = "ringlimit: admitted"
	refusedMark  = "ringlimit: refused"
)

// markOf returns the mark that SetHeaders has left in h, or "" if the headers come from elsewhere, such as a backend.
//
// The mark is in the spare capacity of the slice of RateLimit-Policy. It is never sent, and it disappears when the
// header is set or added to. The header map is the only thing that nested limiters are sure to share: a handler calls
// [WriteDenial] without a request, and other middlewares hide the writer.
func markOf(h http.Header) string { return markIn(h[names[policyField]]) }

func markIn(policy []string) string {
	if len(policy) != 1 || cap(policy) != 2 {
		return ""
	}
	mark := policy[:2][1]
	if mark != admittedMark && mark != refusedMark {
		return ""
	}
	return mark
}

// PinnedHeaders saves the headers that [SetHeaders] set while other code has access to the header map,
// so that they can be restored before the response is written.
type PinnedHeaders struct {
	values [len(names)]string // "": the header is absent
	mark   string             // "": nothing is pinned
	policy *string            // the element that the map had for RateLimit-Policy, to recognize a later verdict
}

// PinHeaders saves the headers that [SetHeaders] has set in h, if any.
func PinHeaders(h http.Header) PinnedHeaders {
	policy := h[names[policyField]]
	p := PinnedHeaders{mark: markIn(policy)}
	if p.mark == "" {
		return p
	}
	p.policy = &policy[0]
	for name, values := range h {
		if i := canonicalFieldOf(name); i >= 0 && len(values) > 0 {
			p.values[i] = values[0]
		}
	}
	return p
}

// copyTo sets the headers that have a value, and deletes the others. It marks RateLimit-Policy, as [markOf] describes.
func (p *PinnedHeaders) copyTo(h http.Header) {
	lines := make([]string, len(names)+1) // one allocation for all headers
	lines[0] = p.values[policyField]
	lines[1] = p.mark
	h[names[policyField]] = lines[:1:2]
	p.policy = &lines[0]
	for i := policyField + 1; i < len(names); i++ {
		if p.values[i] == "" {
			delete(h, names[i])
			continue
		}
		lines[i+1] = p.values[i]
		h[names[i]] = lines[i+1 : i+2 : i+2]
	}
}

// Restore replaces all rate limit headers in h with the pinned headers. It does nothing if no headers
// are pinned.
//
// If [SetHeaders] was called on h in the meantime, for example by a second limiter, Restore keeps the
// verdict that matters more to the client: a denial, or otherwise the verdict with the least remaining
// quota.
func (p *PinnedHeaders) Restore(h http.Header) {
	if p.mark == "" || p.areIntactIn(h) {
		return
	}
	p.adoptStricter(h)
	for name := range h {
		i := fieldOf(name)
		if i >= 0 && (name != names[i] || p.values[i] == "") {
			delete(h, name)
		}
	}
	for i, value := range &p.values {
		current := h[names[i]]
		switch {
		case value == "":
		case i == policyField && (markOf(h) != p.mark || current[0] != value):
			current = []string{value, p.mark}[:1]
			h[names[i]], p.policy = current, &current[0]
		case len(current) != 1 || current[0] != value:
			h[names[i]] = []string{value}
		}
	}
}

// areIntactIn reports whether h has exactly the pinned headers, as it does for nearly all responses.
func (p *PinnedHeaders) areIntactIn(h http.Header) bool {
	missing := 0
	for _, value := range &p.values {
		if value != "" {
			missing++
		}
	}
	for name, values := range h {
		i := canonicalFieldOf(name)
		switch {
		case i < 0 && IsLimitHeader(name):
			return false
		case i < 0:
		case len(values) != 1 || values[0] == "" || values[0] != p.values[i]:
			return false
		case i == policyField && (&values[0] != p.policy || cap(values) != 2):
			return false
		default:
			missing--
		}
	}
	return missing == 0
}

// adoptStricter pins the headers in h if they belong to a later verdict that is at least as strict.
func (p *PinnedHeaders) adoptStricter(h http.Header) {
	if markOf(h) == "" || &h[names[policyField]][0] == p.policy {
		return
	}
	later := PinHeaders(h)
	if later.remaining() <= p.remaining() {
		*p = later
	}
	p.policy = later.policy
}

// remaining orders verdicts by strictness. A refusal comes first, and a verdict without a counter last.
func (p *PinnedHeaders) remaining() int64 {
	if p.mark == refusedMark {
		return -1
	}
	n, err := strconv.ParseInt(p.values[remainingField], 10, 64)
	if err != nil {
		return math.MaxInt64
	}
	return n
}
