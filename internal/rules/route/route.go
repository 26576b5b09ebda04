// Package route parses the routes of requests and the patterns of rules, and finds the patterns
// that match a route.
//
// A [Route] is a request's method and path, with every way in which common servers may read that
// path. A [PatternSet] parses the patterns of one tier or client, and refuses those that conflict.
// A [Tree] finds the path patterns that match a Route, the most specific first. [Translate]
// recognizes patterns in the syntax of other gateways and frameworks.
package route

import (
	"net/url"
	"path"
	"slices"
	"strings"
)

// Route is the parsed route of a request. Reuse a Route to avoid allocations.
//
// "METHOD /path" and "/path" are HTTP routes: the query is cut off, and the path brought
// into its canonical spelling. Any other text is a name, which is matched as it is.
type Route struct {
	Method      string   // in capitals; empty if the route has none
	Path        string   // the canonical path, or the name; change it with SetPath
	CounterPath string   // the path as it stands in counter names: one for all readings
	Written     string   // the path as the client wrote it; empty if that is the only reading
	OtherPaths  []string // the paths that other servers may read in place of Path
	HTTP        bool
	Ambiguous   bool // the path has too many readings to search them all
	AnyCase     bool // patterns also match in another letter case
	caseMatters bool // a Tree has passed over a pattern that would match with AnyCase
	capitals    bool // folding may change a segment of Path
	escaped     bool // the path has percent-encodings: only %25 and %2F, see canonicalPath
}

// Parse replaces the Route with the parsed form of s. With ignoreCase, paths are lower-cased.
func (rt *Route) Parse(s string, ignoreCase bool) {
	rt.Method, rt.Path, rt.CounterPath, rt.Written = "", s, s, ""
	rt.HTTP, rt.Ambiguous, rt.escaped = false, false, false
	rt.AnyCase, rt.caseMatters, rt.capitals = false, false, false
	rt.OtherPaths = rt.OtherPaths[:0]
	method, target := "", s
	if i := strings.IndexByte(s, ' '); i > 0 && s[0] != '/' {
		method, target = s[:i], originForm(withoutVersion(strings.Trim(s[i+1:], " ")))
		if target != "" && target[0] != '/' && isMethod(method) && strings.IndexByte(target, '/') > 0 {
			target = "/" + target // some frameworks leave the first slash out
		}
	}
	if target == "" || target[0] != '/' {
		return
	}
	if i := strings.IndexByte(target, '?'); i >= 0 {
		target = target[:i]
	}
	rt.HTTP, rt.Method = true, inCapitals(method)
	if !ignoreCase && isCanonical(target, lowercaseAsIs) && target[len(target)-1] != '/' {
		rt.Path, rt.CounterPath = target, target
		return
	}
	rt.parsePath(target, ignoreCase)
}

// parsePath parses a path that may have several spellings or readings.
func (rt *Route) parsePath(written string, ignoreCase bool) {
	path := written
	rt.Written = written
	if isCanonical(written, lowercaseAsIs|capitalAsIs) {
		rt.CounterPath = withoutSlash(written)
	} else {
		path = canonicalPath(written)
		rt.CounterPath, rt.OtherPaths, rt.Ambiguous = otherReadings(written, rt.OtherPaths)
	}
	if p := withoutSlash(path); p != path {
		rt.OtherPaths = append(rt.OtherPaths, p)
	}
	rt.OtherPaths = slices.DeleteFunc(rt.OtherPaths, func(p string) bool { return p == path })
	if ignoreCase {
		path, rt.CounterPath = strings.ToLower(path), strings.ToLower(rt.CounterPath)
		for i, p := range rt.OtherPaths {
			rt.OtherPaths[i] = strings.ToLower(p)
		}
	}
	rt.SetPath(path)
}

// SetPath sets the path that patterns are compared with.
func (rt *Route) SetPath(path string) {
	rt.Path, rt.escaped = path, strings.IndexByte(path, '%') >= 0
	rt.capitals = rt.escaped || mayHaveCapitals(path)
}

// HasOtherReadings reports whether [Route.OtherReadings] yields anything. Match the first reading before calling it.
func (rt *Route) HasOtherReadings() bool { return len(rt.OtherPaths) > 0 || rt.caseMatters }

// OtherReadings sets the Route to each reading but the first, and yields. The readings in any letter case come
// last, and only if an earlier reading has missed a pattern because of its case.
func (rt *Route) OtherReadings(yield func() bool) {
	first := rt.Path
	if !rt.readOtherPaths(yield) || !rt.caseMatters {
		return
	}
	rt.AnyCase = true
	rt.SetPath(first)
	if yield() {
		rt.readOtherPaths(yield)
	}
}

func (rt *Route) readOtherPaths(yield func() bool) bool {
	for _, path := range rt.OtherPaths {
		rt.SetPath(path)
		if !yield() {
			return false
		}
	}
	return true
}

// UseWrittenPath has patterns compared with the path as the client wrote it, without decoding.
func (rt *Route) UseWrittenPath(ignoreCase bool) {
	rt.Path, rt.escaped = rt.Written, false
	if ignoreCase {
		rt.Path = strings.ToLower(rt.Path)
	}
	rt.capitals = mayHaveCapitals(rt.Path)
}

// Forget drops all references to the request, and keeps the buffer.
func (rt *Route) Forget() {
	if rt.Path != "" {
		*rt = Route{OtherPaths: rt.OtherPaths[:0]}
	}
	if others := rt.OtherPaths[:cap(rt.OtherPaths)]; len(others) > 0 {
		clear(others)
	}
}

// inCapitals returns the method in capitals: many frameworks take post for POST.
func inCapitals(method string) string {
	for i := 0; i < len(method); i++ {
		if method[i] >= 'a' {
			return strings.ToUpper(method)
		}
	}
	return method
}

// withoutSlash cuts off a slash at the end: most servers answer both paths alike.
func withoutSlash(path string) string {
	if len(path) > 1 && path[len(path)-1] == '/' {
		return path[:len(path)-1]
	}
	return path
}

// withoutVersion cuts off the " HTTP/1.1" of a whole request line, which logs and gateways
// may send, such as nginx in $request.
func withoutVersion(line string) string {
	i := strings.LastIndexByte(line, ' ')
	if i > 0 && strings.HasPrefix(line[i:], " HTTP/") {
		return strings.TrimRight(line[:i], " ")
	}
	return line
}

// originForm cuts "http://host" off the target. RFC 9112 lets a client send this absolute
// form to any server, and it names the same resource.
func originForm(target string) string {
	if target == "" || target[0] == '/' {
		return target
	}
	scheme, rest, ok := strings.Cut(target, "://")
	if !ok || !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https") {
		return target
	}
	if i := strings.IndexAny(rest, "/?"); i < 0 {
		return "/"
	} else if rest[i] == '/' {
		return rest[i:]
	}
	return "/" // "http://host?query" has an empty path
}

// canonicalPath returns the one spelling of all paths that net/http.ServeMux treats as
// equal: without //, /./ and /../, and percent-decoded except for "/" and "%" inside a
// segment. Otherwise a client could avoid a limit by spelling the path differently.
func canonicalPath(p string) string {
	segments := strings.Split(cleanPath(escapedPath(p)), "/")
	for i, s := range segments {
		segments[i] = segmentEscaper.Replace(unescape(s))
	}
	return strings.Join(segments, "/")
}

var segmentEscaper = strings.NewReplacer("%", "%25", "/", "%2F")

// isCanonical reports whether the path is in its canonical spelling and all servers read
// it alike, except for a slash at the end. Nearly all paths are like this and are used
// without allocation. It may report false for one that is, and does if a byte's class is not allowed.
func isCanonical(p string, allowed byteClass) bool {
	for i := 0; i < len(p); i++ {
		switch c := p[i]; {
		case c == '/' && i+1 < len(p) && (p[i+1] == '/' || p[i+1] == '.'):
			return false
		case asIs[c]&allowed == 0:
			return false
		}
	}
	return true
}

// byteClass is a set of classes of the bytes in asIs.
type byteClass uint8

const (
	lowercaseAsIs byteClass = 1 << iota // also digits and punctuation
	capitalAsIs
)

// asIs classifies the bytes that every server takes as they are. They also do not make net/url
// re-encode the path.
var asIs = func() (table [256]byteClass) {
	for _, c := range []byte("/abcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,=:@[]") {
		table[c] = lowercaseAsIs
	}
	for c := 'A'; c <= 'Z'; c++ {
		table[c] = capitalAsIs
	}
	return table
}()

// escapedPath returns URL.EscapedPath of a request for p: p itself if it is a valid
// encoding, else p decoded and encoded again, which turns %2F into a slash.
func escapedPath(p string) string {
	u := url.URL{Path: unescape(p), RawPath: p}
	return u.EscapedPath()
}

func unescape(s string) string {
	if u, err := url.PathUnescape(s); err == nil {
		return u
	}
	return s
}

// cleanPath is path.Clean, but keeps a slash at the end, as net/http does.
func cleanPath(p string) string {
	clean := path.Clean(p)
	if strings.HasSuffix(p, "/") && clean != "/" {
		clean += "/"
	}
	return clean
}
