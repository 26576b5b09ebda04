package route

import (
	"net/url"
	"slices"
	"strings"
)

// The method and the path segment that sample routes have where a pattern accepts any.
const (
	sampleMethod  = "ANYOTHER"
	sampleSegment = "~any-other~"
)

// Samples returns the empty route, and routes that match each of the patterns. A sample matches its
// pattern and as few other patterns as possible.
func Samples(patterns []string) []string { return SamplesWithOverlaps(patterns, nil) }

// SamplesWithOverlaps returns the [Samples] of two lists of patterns, and routes that match a pattern of each list.
func SamplesWithOverlaps(first, second []string) []string {
	firstPaths, firstNames := splitPatterns(first)
	secondPaths, secondNames := splitPatterns(second)
	paths := slices.Concat(firstPaths, secondPaths)
	for _, p := range firstPaths {
		for _, other := range secondPaths {
			common, found := p.overlap(other)
			if found {
				paths = append(paths, common)
			}
		}
	}
	depth := 0
	for _, p := range paths {
		depth = max(depth, len(p.segments))
	}
	routes := slices.Concat([]string{""}, firstNames, secondNames)
	for _, p := range paths {
		routes = p.appendSamples(routes, depth)
	}
	return routes
}

// splitPatterns separates the path patterns from the others.
func splitPatterns(patterns []string) (paths []Pattern, names []string) {
	for _, text := range patterns {
		p := splitPattern(text)
		switch {
		case len(p.segments) > 0:
			paths = append(paths, p)
		case text != "":
			names = append(names, text)
		}
	}
	return paths, names
}

// overlap returns a pattern for the routes that match both path patterns. It may also find one if there are none.
func (p Pattern) overlap(other Pattern) (common Pattern, found bool) {
	switch {
	case methodCovers(p.method, other.method):
		common.method = other.method
	case methodCovers(other.method, p.method):
		common.method = p.method
	default:
		return Pattern{}, false
	}
	for i := range min(len(p.segments), len(other.segments)) {
		a, b := p.segments[i], other.segments[i]
		switch {
		case a.kind == subtreeSegment:
			common.segments = append(common.segments, other.segments[i:]...)
			return common, true
		case b.kind == subtreeSegment:
			common.segments = append(common.segments, p.segments[i:]...)
			return common, true
		case a.kind == literalSegment && b.kind == literalSegment && a != b:
			return Pattern{}, false
		case a.kind == wildSegment || b.kind == literalSegment:
			common.segments = append(common.segments, b)
		default:
			common.segments = append(common.segments, a)
		}
	}
	return common, true
}

// appendSamples appends routes that match a path pattern. A subtree gets one for each length until it
// is longer than depth, the length of the longest pattern, because others may hide it at some lengths.
func (p Pattern) appendSamples(routes []string, depth int) []string {
	route := p.method + " "
	if p.method == "" {
		route = sampleMethod + " "
	}
	for i, s := range p.segments {
		switch {
		case s.kind == subtreeSegment:
			for extra := 1; i+extra <= depth+1; extra++ {
				routes = append(routes, route+strings.Repeat("/"+sampleSegment, extra))
			}
			route += "/"
		case s.kind == wildSegment:
			route += "/" + sampleSegment
		case s.kind == formatSegment:
			route += "/" + url.PathEscape(s.literal) + "." + sampleSegment
		case s.literal == pathEnd:
			route += "/"
		default:
			route += "/" + url.PathEscape(s.literal)
		}
	}
	return append(routes, route)
}
