package fiberlimit

import (
	"net/url"
	"strings"
	"sync"

	"github.com/gofiber/fiber/v3"
)

// routers remembers the router of each application in which a middleware runs.
type routers struct{ byApp sync.Map }

func (rs *routers) of(app *fiber.App) *router {
	r, ok := rs.byApp.Load(app)
	if !ok {
		r, _ = rs.byApp.LoadOrStore(app, newRouter(app))
	}
	return r.(*router)
}

// router gives one spelling to all the paths that an application treats as equal. A client could otherwise
// evade the rule for /a by asking for /A.
type router struct {
	caseSensitive bool
	strict        bool // a trailing slash matters
	unescapes     bool

	// patterns lists the routes of each method. A method is absent if its routes are all in lowercase.
	patterns map[string][]pattern
}

func newRouter(app *fiber.App) *router {
	cfg := app.Config()
	r := &router{caseSensitive: cfg.CaseSensitive, strict: cfg.StrictRouting, unescapes: cfg.UnescapePath}
	all := map[string][]pattern{}
	hasCapitals := map[string]bool{}
	for _, route := range app.GetRoutes() {
		p := parsePattern(route.Path)
		all[route.Method] = append(all[route.Method], p)
		if p.hasCapitals() {
			hasCapitals[route.Method] = true
		}
	}
	r.patterns = map[string][]pattern{}
	for method := range hasCapitals {
		r.patterns[method] = all[method]
	}
	return r
}

// path returns the percent-encoded path that rules see, for a result of [fiber.Ctx.Path].
func (r *router) path(method, path string) string {
	path = strings.Clone(path) // Fiber reuses its memory
	if !r.strict {
		path = "/" + strings.TrimRight(strings.TrimPrefix(path, "/"), "/")
	}
	if !r.caseSensitive {
		path = spellAsRoute(lowerASCII(path), r.patterns[method])
	}
	if r.unescapes {
		path = (&url.URL{Path: path}).EscapedPath()
	}
	return path
}

// spellAsRoute restores the capitals of a lowercase path, so that a rule for /createUser applies to the route
// /createUser. It follows the matching pattern with the most fixed segments.
func spellAsRoute(path string, patterns []pattern) string {
	if len(patterns) == 0 {
		return path
	}
	segments := strings.Split(path, "/")
	var best pattern
	for _, p := range patterns {
		if len(p) > len(best) && p.matches(segments) {
			best = p
		}
	}
	for _, fixed := range best {
		segments[fixed.index] = fixed.text
	}
	return strings.Join(segments, "/")
}

// A pattern is the fixed segments of a route, up to the first part that may have any number of segments.
type pattern []fixedSegment

type fixedSegment struct {
	index     int
	text      string
	lowercase string
}

func parsePattern(route string) pattern {
	var p pattern
	for i, text := range strings.Split(route, "/") {
		if strings.ContainsAny(text, "*+?") {
			break
		}
		hasParameter := strings.Count(text, ":") > strings.Count(text, `\:`)
		if text != "" && !hasParameter {
			text = strings.ReplaceAll(text, `\:`, ":")
			p = append(p, fixedSegment{index: i, text: text, lowercase: lowerASCII(text)})
		}
	}
	return p
}

func (p pattern) hasCapitals() bool {
	for _, fixed := range p {
		if fixed.text != fixed.lowercase {
			return true
		}
	}
	return false
}

func (p pattern) matches(segments []string) bool {
	for _, fixed := range p {
		if fixed.index >= len(segments) || segments[fixed.index] != fixed.lowercase {
			return false
		}
	}
	return true
}

// lowerASCII leaves other letters and invalid UTF-8 alone, as Fiber's router does.
func lowerASCII(s string) string {
	lower := []byte(s)
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] = c + 'a' - 'A'
		}
	}
	return string(lower)
}
