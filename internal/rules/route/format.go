package route

import (
	"fmt"
	"strings"
)

// formatSuffix ends a pattern that also matches its path with a dot and any text appended, such as /login.json.
// ServeMux refuses this syntax, so it cannot change the meaning of a pattern of an earlier release.
const formatSuffix = "{.format}"

// railsFormatSuffix is how `rails routes` prints a format suffix. It has no special meaning in a pattern.
const railsFormatSuffix = "(.:format)"

// HasFormatSuffix reports whether a pattern ends in {.format}.
func HasFormatSuffix(pattern string) bool { return strings.HasSuffix(pattern, formatSuffix) }

// railsFormatWarning returns the warning about a pattern that ends in (.:format). It suggests {.format} only where
// that is valid. For example, {.format} cannot follow a slash.
func railsFormatWarning(pattern string) string {
	warning := fmt.Sprintf("%.200q is taken literally", pattern)
	corrected := strings.TrimSuffix(pattern, railsFormatSuffix) + formatSuffix
	_, problem := NewPatternSet().Add(corrected, "")
	if problem != "" {
		return fmt.Sprintf("%s; %s does not stand for a suffix, so write a pattern for each path", warning, railsFormatSuffix)
	}
	return fmt.Sprintf("%s; write %s in place of %s", warning, formatSuffix, railsFormatSuffix)
}

// withoutFormat returns a path segment up to its first dot.
func withoutFormat(segment string) string {
	name, _, _ := strings.Cut(segment, ".")
	return name
}

// formatProblem returns what is wrong with the pattern's use of {.format}, or "".
func (p Pattern) formatProblem() string {
	_, after, found := strings.Cut(p.Text, formatSuffix)
	last := p.segments[len(p.segments)-1]
	switch {
	case !found:
		return ""
	case after != "":
		return fmt.Sprintf("%q can have %s only at its end", p.Text, formatSuffix)
	case last.kind != formatSegment:
		return fmt.Sprintf("%q does not need %s, because a wildcard matches any suffix; remove it", p.Text, formatSuffix)
	case strings.Contains(last.literal, "."):
		return fmt.Sprintf("%q has a dot in the segment before %s; remove everything from that dot up to the brace", p.Text, formatSuffix)
	}
	return ""
}

// formatConflict describes a conflict with an earlier pattern, or returns "". It checks only the pairs that a
// ServeMux cannot check, because one of the two has a format suffix.
func (ps *PatternSet) formatConflict(p Pattern) string {
	others := ps.withFormat
	if HasFormatSuffix(p.Text) {
		others = ps.paths
	}
	for _, other := range others {
		if p.conflictsWith(other) {
			return fmt.Sprintf("conflicts with the pattern %s: %s and %s both match some requests, but neither is more specific",
				ps.where[other.Text], p.Text, other.Text)
		}
	}
	return ""
}

// conflictsWith reports whether some request matches both path patterns, and neither is more specific.
func (p Pattern) conflictsWith(other Pattern) bool {
	covers := methodCovers(p.method, other.method)
	covered := methodCovers(other.method, p.method)
	if !covers && !covered {
		return false
	}
	for i := range min(len(p.segments), len(other.segments)) {
		a, b := p.segments[i], other.segments[i]
		if !a.covers(b) && !b.covers(a) { // two segments overlap only if one covers the other
			return false
		}
		covers = covers && a.covers(b)
		covered = covered && b.covers(a)
		if a.kind == subtreeSegment || b.kind == subtreeSegment {
			return covers == covered
		}
	}
	return len(p.segments) == len(other.segments) && covers == covered
}

// covers reports whether s matches everything that other matches.
func (s segment) covers(other segment) bool {
	switch s.kind {
	case subtreeSegment:
		return true
	case wildSegment:
		return other.kind != subtreeSegment && other.literal != pathEnd
	case formatSegment:
		return s.literal == withoutFormat(other.literal)
	default:
		return s == other
	}
}
