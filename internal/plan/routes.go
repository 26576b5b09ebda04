package plan

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/rules"
)

const (
	// routeShare is the part of a tier's requests that a route needs for a rule of its own.
	routeShare = 100
	// A segment is taken for a value if it has more siblings than that, and less than that part of their requests.
	manySiblings = 20
	deepest      = 12
)

// route is a method and the segments of a path.
type route struct {
	method   string
	segments []string
	static   bool // the path is an image, a script or a similar asset
}

// frequentRoutes returns the patterns of up to so many routes, the most frequent first.
func frequentRoutes(routes []route, most int) (patterns []string) {
	counts := map[string]int{}
	countRoutes(counts, "", 0, routes)
	all := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	var taken []rules.Rule
	for _, pattern := range all {
		if len(patterns) == most || counts[pattern]*routeShare < len(routes) {
			break
		}
		more := append(taken, rules.PerSecond(pattern, 1).For(pattern))
		if isValidTier("default", more...) { // else it conflicts with one of those
			taken, patterns = more, append(patterns, pattern)
		}
	}
	return patterns
}

// isValidTier reports whether a rule file may have a tier with this name and these rules.
func isValidTier(name string, list ...rules.Rule) bool {
	_, err := rules.New(rules.Tier(name, list...))
	return err == nil
}

// countRoutes counts the routes that begin with prefix, which stands for so many segments, by their patterns.
func countRoutes(counts map[string]int, prefix string, depth int, routes []route) {
	below := map[string][]route{}
	for _, r := range routes {
		switch {
		case len(r.segments) == 0 || depth == deepest:
		case depth == len(r.segments):
			counts[strings.TrimSpace(r.method+" "+prefix)]++
		default:
			below[r.segments[depth]] = append(below[r.segments[depth]], r)
		}
	}
	var values []route
	for segment, some := range below {
		if isID(segment) || segment != "" && len(below) > manySiblings && len(some)*manySiblings < len(routes) {
			values = append(values, some...)
		} else {
			countRoutes(counts, prefix+"/"+literal(segment), depth+1, some)
		}
	}
	if n := strings.Count(prefix, "{id"); len(values) > 0 {
		countRoutes(counts, prefix+strings.Replace(fmt.Sprintf("/{id%d}", n+1), "id1}", "id}", 1), depth+1, values)
	}
}

// isID reports whether a segment is a number, or long and with digits as a UUID or a token is.
func isID(segment string) bool {
	digits := 0
	for _, c := range []byte(segment) {
		digits += int(oneIf(c >= '0' && c <= '9'))
	}
	return digits > 0 && digits == len(segment) || len(segment) >= 12 && digits >= 3
}

// withoutClients puts a number in the place of segments that name a client. Those belong in no rule and no report.
// keys are in lower case.
func (r route) withoutClients(keys map[string]bool) route {
	for i, segment := range r.segments {
		plain, _ := url.PathUnescape(segment)
		plain = strings.ToLower(plain)
		_, isAddress := address.Parse(plain)
		if isAddress || keys[plain] || keys[withoutDataExtension(plain)] || strings.Contains(plain, "@") {
			r.segments[i] = "0"
		}
	}
	return r
}

// withoutDataExtension returns acme for acme.xml. It leaves the name of a page such as admin.php,
// which is the same page for every client.
func withoutDataExtension(segment string) string {
	for _, extension := range []string{".json", ".xml", ".csv", ".rss", ".atom", ".ics"} {
		segment = strings.TrimSuffix(segment, extension)
	}
	return segment
}

// literal returns a segment as a pattern has it.
func literal(segment string) string {
	if segment == "" {
		return "{$}"
	}
	if plain, err := url.PathUnescape(segment); err == nil {
		segment = plain
	}
	return strings.ReplaceAll(url.PathEscape(segment), ":", "%3A")
}

// routeOf returns a route without segments for a request that has no path.
func routeOf(method, path string) route {
	if !strings.HasPrefix(path, "/") {
		return route{}
	}
	method = strings.ToUpper(method)
	if method == "HEAD" { // a pattern with GET is for both
		method = "GET"
	}
	segments := strings.Split(path[1:], "/")
	if slices.Contains(segments[:len(segments)-1], "") {
		return route{}
	}
	return route{method, segments, isStatic(method, path)}
}

// isStatic reports whether a request is for a file that browsers load along with a page.
func isStatic(method, path string) bool {
	if method != "GET" && method != "" {
		return false
	}
	path, _, _ = strings.Cut(strings.ToLower(path), ";")
	switch path[strings.LastIndexByte(path, '.')+1:] {
	case "css", "js", "mjs", "map", "wasm", "webmanifest",
		"png", "jpg", "jpeg", "gif", "svg", "ico", "webp", "avif", "bmp",
		"woff", "woff2", "ttf", "otf", "eot", "mp3", "mp4", "ogg", "webm":
		return true
	}
	return strings.HasPrefix(path, "/static/") || strings.HasPrefix(path, "/_next/static/") ||
		path == "/_next/image" || path == "/robots.txt" || path == "/manifest.json"
}
