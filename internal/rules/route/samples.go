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
func Samples(patterns []string) []string {
	paths, names := splitPatterns(patterns)
	depth := 0
	for _, p := range paths {
		depth = max(depth, len(p.segments))
	}
	routes := slices.Concat([]string{""}, names)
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
