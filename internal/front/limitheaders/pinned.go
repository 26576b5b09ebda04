package limitheaders

import (
	"math"
	"net/http"
	"strconv"
	"strings"
)

// Includes reports whether name, in any letter case, is one of the headers that [Set] sets.
func Includes(name string) bool { return fieldOf(name) >= 0 }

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

// The marks by which Set records its verdict.
const (
	admittedMark = "ringlimit: admitted"
	refusedMark  = "ringlimit: refused"
)

// A policyLines is the array behind the slice of RateLimit-Policy. Only its first element is ever sent, and not even
// that element if the header is omitted. The rest disappears when the header is set or added to.
//
// The header map is the only thing that nested limiters are sure to share: other middlewares hide the
// writer.
type policyLines = [3]string // the header's value, the mark, and the remaining quota

// linesOf returns what Set has left in h, or nil if the headers come from elsewhere, such as a backend.
func linesOf(h http.Header) *policyLines { return linesIn(h[names[policyField]]) }

func linesIn(policy []string) *policyLines {
	if len(policy) > 1 || cap(policy) != len(policyLines{}) {
		return nil
	}
	lines := (*policyLines)(policy[:cap(policy)])
	if mark := lines[1]; mark != admittedMark && mark != refusedMark {
		return nil
	}
	return lines
}

// Pinned saves the headers that [Set] set while other code has access to the header map,
// so that they can be restored before the response is written.
type Pinned struct {
	values [len(names)]string // "": the header is absent
	mark   string             // "": nothing is pinned
	left   string             // the remaining quota, even if no header shows it
	policy *policyLines       // what the map had for RateLimit-Policy, to recognize a later verdict
}

// Pin saves the headers that [Set] has set in h, if any.
func Pin(h http.Header) Pinned {
	var p Pinned
	p.setLines(linesOf(h))
	if p.policy == nil {
		return p
	}
	for name, values := range h {
		if i := canonicalFieldOf(name); i >= 0 && len(values) > 0 {
			p.values[i] = values[0]
		}
	}
	return p
}

// Keep removes the headers that [Set] has set in h, except for the given ones, and pins the result.
func Keep(h http.Header, keep []string) Pinned {
	p := Pin(h)
	if p.mark == "" {
		return p
	}
	var kept [len(names)]string
	for _, name := range keep {
		if i := fieldOf(name); i >= 0 {
			kept[i] = p.values[i]
		}
	}
	p.values = kept
	p.copyTo(h)
	return p
}

// copyTo sets the headers that have a value, and deletes the others.
func (p *Pinned) copyTo(h http.Header) { p.copyChanges(h, nil) }

// copyChanges is like copyTo, but leaves a header alone if current, which may be nil, shows that h has its value.
func (p *Pinned) copyChanges(h http.Header, current *[len(names)]string) {
	lines := make([]string, len(names)-1+len(policyLines{})) // one allocation for all headers
	p.setPolicy(h, (*policyLines)(lines[len(names)-1:]))
	for i := policyField + 1; i < len(names); i++ {
		switch {
		case current != nil && current[i] == p.values[i]:
		case p.values[i] == "":
			delete(h, names[i])
		default:
			lines[i-1] = p.values[i]
			h[names[i]] = lines[i-1 : i : i]
		}
	}
}

// setPolicy sets RateLimit-Policy and its mark, using lines for storage.
func (p *Pinned) setPolicy(h http.Header, lines *policyLines) {
	*lines = policyLines{p.values[policyField], p.mark, p.left}
	p.policy = lines
	sent := 1
	if lines[0] == "" {
		sent = 0
	}
	h[names[policyField]] = lines[:sent]
}

// Restore replaces all rate limit headers in h with the pinned headers. It does nothing if no headers
// are pinned.
//
// If an inner limiter has called [Set] on h in the meantime, Restore combines the two verdicts. A denial replaces
// the other verdict. Otherwise RateLimit and RateLimit-Policy list the limits of both, and the remaining headers
// describe the verdict with the least remaining quota.
func (p *Pinned) Restore(h http.Header) {
	if p.mark == "" {
		return
	}
	found, isIrregular := readAndTidy(h)
	if found.policy == p.policy && found.values == p.values && !isIrregular {
		return // as for nearly all responses
	}
	if found.policy != nil && found.policy != p.policy {
		p.include(&found)
	}
	if isIrregular {
		p.copyTo(h)
		return
	}
	p.copyChanges(h, &found.values)
}

// readAndTidy returns the rate limit headers in h, and deletes those whose names are not in canonical form. It also
// reports whether one of them has several values or an empty one.
func readAndTidy(h http.Header) (found Pinned, isIrregular bool) {
	for name, values := range h {
		i := canonicalFieldOf(name)
		if i < 0 {
			if Includes(name) {
				delete(h, name)
			}
			continue
		}
		if len(values) > 0 {
			found.values[i] = values[0]
		}
		if i == policyField {
			found.setLines(linesIn(values))
		}
		isOmitted := i == policyField && len(values) == 0
		if !isOmitted && (len(values) != 1 || values[0] == "") {
			isIrregular = true
		}
	}
	return found, isIrregular
}

// setLines takes what [Set] has recorded beside the headers. lines may be nil.
func (p *Pinned) setLines(lines *policyLines) {
	if lines != nil {
		p.mark = lines[1]
		p.left = lines[2]
		p.policy = lines
	}
}

// include adds the headers of a later verdict to the pinned headers.
func (p *Pinned) include(later *Pinned) {
	earlier := *p
	laterIsStricter := later.remaining() <= earlier.remaining()
	if laterIsStricter {
		*p = *later
	}
	if p.mark == refusedMark {
		return
	}
	for _, field := range [...]int{policyField, standingField} {
		p.values[field] = joinLists(earlier.values[field], later.values[field], laterIsStricter)
	}
}

// remaining orders verdicts by strictness. A refusal comes first, and a verdict without a counter last.
func (p *Pinned) remaining() int64 {
	if p.mark == refusedMark {
		return -1
	}
	n, err := strconv.ParseInt(p.left, 10, 64)
	if err != nil {
		return math.MaxInt64
	}
	return n
}
