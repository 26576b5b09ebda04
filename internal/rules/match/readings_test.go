package match_test

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// usualServers returns for common servers which path they serve for a request's path. It uses the
// standard library, not the code of package rules.
var usualServers = map[string]func(string) string{
	"nginx": func(p string) string {
		p, _, _ = strings.Cut(p, "#")
		return path.Clean(unescape(p))
	},
	"nginx that passes $uri on": func(p string) string {
		p, _, _ = strings.Cut(p, "#")
		if p = path.Clean(unescape(p)); strings.ContainsAny(p, "?#") {
			p = p[:strings.IndexAny(p, "?#")]
		}
		return path.Clean(unescape(p))
	},
	"Envoy": func(p string) string {
		p = strings.ReplaceAll(strings.ReplaceAll(p, "%2e", "."), "//", "/{}/")
		resolved := (&url.URL{Path: "/"}).ResolveReference(&url.URL{Path: strings.ReplaceAll(p, "//", "/{}/")}).Path
		return unescape(strings.ReplaceAll(resolved, "/{}", ""))
	},
	"Tomcat": func(p string) string {
		return path.Clean(unescape(withoutParameters(p)))
	},
	"nginx before Tomcat": func(p string) string {
		p, _, _ = strings.Cut(p, "#")
		return path.Clean(withoutParameters(path.Clean(unescape(p))))
	},
	"Django": func(p string) string { // re_path("^a/b$", …)
		if p = strings.TrimSuffix(unescape(p), "\n"); path.Clean(p) != p {
			return "%" // nobody writes an expression for this path
		}
		return p
	},
	"IIS": func(p string) string {
		return path.Clean(strings.ReplaceAll(unescape(p), `\`, "/"))
	},
	"Node.js": func(p string) string { // new URL(path, base).pathname
		base, _ := url.Parse("http://base/")
		u, err := base.Parse(strings.ReplaceAll(strings.ReplaceAll(p, `\`, "/"), "%2e", "."))
		if err != nil {
			return "%" // the server refuses the request
		}
		return u.Path
	},
}

func unescape(s string) string {
	if u, err := url.PathUnescape(s); err == nil {
		return u
	}
	return s
}

func withoutParameters(p string) string {
	segments := strings.Split(p, "/")
	for i, s := range segments {
		segments[i], _, _ = strings.Cut(s, ";")
	}
	return strings.Join(segments, "/")
}

const manyPaths = `
tiers:
  default:
    - {name: all, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: root, route_pattern: "/", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: a, route_pattern: "GET /a", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: ab, route_pattern: "GET /a/b", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: ax, route_pattern: "GET /a/{x}", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: b, route_pattern: "/b/", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: bb, route_pattern: "/b/b/{$}", by: [ip, route], algorithm: token_bucket, limit: 10, window: 60s}
    - {name: each, by: [route], algorithm: token_bucket, limit: 10, window: 60s}
`

func drawSpelling(t *rapid.T) string {
	piece := rapid.SampledFrom([]string{"/", "/", "/", "a", "b", "a", "b", "..", "/..", "/../", "/..;/", ".", "%2F", "%5C", `\`, ";", "%3B", "%2e", "//", "/x", "#", "%23", "%61", "%25", "%0A", "%3F", "%2561", "%252F"})
	return "/" + strings.Join(rapid.SliceOfN(piece, 0, 9).Draw(t, "path"), "")
}

// However a client spells a path, the limits of the path that a common server reads apply.
func TestLawNoSpellingDodgesALimit(t *testing.T) {
	s := parse(t, manyPaths)
	rapid.Check(t, func(t *rapid.T) { checkNoDodge(t, s, drawSpelling(t)) })
}

func checkNoDodge(t failer, s *Set, written string) {
	t.Helper()
	meets := limitsOf(t, s, written)
	for server, served := range servedAs(written) {
		for name := range limitsOf(t, s, served) {
			if _, too := meets[name]; !too {
				t.Fatalf("%s serves %s as %s, which has the limit %s; as written it has %v", server, written, served, name, meets)
			}
		}
	}
}

// FuzzPath checks that no path avoids a limit.
func FuzzPath(f *testing.F) {
	s := parse(f, manyPaths)
	for _, seed := range []string{"/a/b/", "/a%2Fb", `/a\b`, "/a/x/%2e%2e/b", "/a/x/..;/b", "/a;v=1/b#c", "//host/a/b", "/a/b//..", `/%5C;%2f..\/%`, "/%zz/%u0061"} {
		f.Add(seed)
	}
	const alwaysAccepted = 128 // a longer path may be refused because it has too many interpretations
	const tangled = `/%5C;%2f..\/`
	f.Add(tangled + strings.Repeat("a", alwaysAccepted-len(tangled)))
	f.Add(tangled + strings.Repeat("a", alwaysAccepted))
	f.Fuzz(func(t *testing.T, path string) {
		if !strings.HasPrefix(path, "/") || strings.Contains(path, "?") || len(path) >= 200 {
			return
		}
		err := s.Match(&limit.Request{Key: "client", Route: "GET " + path}, new(Matches))
		if err != nil && len(path) > alwaysAccepted && strings.Contains(err.Error(), "too many ways") {
			return // a refused request avoids no limit
		}
		checkNoDodge(t, s, path)
	})
}

// A client cannot get a counter of its own by spelling a path differently. The counter is that of
// the path served, or the one for all paths that servers read differently.
func TestLawNoSpellingHasItsOwnCounter(t *testing.T) {
	s := parse(t, tierOf("by: [route]"))
	rapid.Check(t, func(t *rapid.T) {
		written := drawSpelling(t)
		if strings.HasPrefix(written, "//") || strings.HasPrefix(written, `/\`) {
			t.Skip("//v1/charges is a slip far more often than an attempt, and counted as /v1/charges")
		}
		got := limitsOf(t, s, written)["r0"]
		for server, served := range servedAs(written) {
			if want := limitsOf(t, s, served)["r0"]; got != want && got != "GET "+route.AmbiguousPath {
				t.Fatalf("%s serves %s as %s, but it is counted as %s", server, written, served, got)
			}
		}
	})
}

// Explain names the limits that Match applies, for any spelling.
func TestLawSpellingsAreExplained(t *testing.T) {
	s := parse(t, manyPaths)
	rapid.Check(t, func(t *rapid.T) {
		written := drawSpelling(t)
		meets := limitsOf(t, s, written)
		x, err := explain.Request(s, &limit.Request{Key: "client", Route: "GET " + written})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range x.Rules {
			if _, applies := meets[c.Name]; applies != c.Applies {
				t.Fatalf("%s has the limits %v, explained is %+v", written, meets, c)
			}
		}
	})
}

// A path with too many readings is refused, because its limits are unknown.
func TestTangledPathsAreRefused(t *testing.T) {
	s := parse(t, manyPaths)
	route := func(piece string, n int) *limit.Request {
		return &limit.Request{Key: "client", Route: "GET /" + strings.Repeat(piece, n)}
	}
	var input *limit.InputError
	for _, req := range []*limit.Request{route(`a%2Fb\c;d/../`, 12), route("a;b%2F..", 90), route("a;b/..", 400)} {
		if err := s.Match(req, new(Matches)); !errors.As(err, &input) || input.Field != "route" {
			t.Errorf("%.40s… is answered with %v", req.Route, err)
		}
		if _, err := explain.Request(s, req); !errors.As(err, &input) {
			t.Errorf("%.40s… is explained with %v", req.Route, err)
		}
	}
	for _, req := range []*limit.Request{route("%C3%A9/", 1100), route("a;b/..", 300), route("a%2Fb", 1600), route(`a%2Fb\c;d/../`, 9)} {
		if err := s.Match(req, new(Matches)); err != nil {
			t.Errorf("%.40s… is answered with %v", req.Route, err)
		}
	}
}

// All readings together may have more limits than a request can.
func TestTooManyLimitsOfAllReadings(t *testing.T) {
	all, attributes := map[EntityName][]byte{}, map[string]string{}
	for of, name := range []EntityName{clientName("c"), tierName("free"), tierName(DefaultTier)} {
		var rules []string
		for i := range 2 * schema.MaxEntityLimits {
			pattern := []string{"/a", "/a/{$}"}[i%2]
			rules = append(rules, fmt.Sprintf(`{"name":"r%d","route_pattern":%q,"by":["attribute a%d_%d"],%s}`, i, pattern, of, i/2/schema.MaxTies, countTen))
			attributes[fmt.Sprintf("a%d_%d", of, i/2/schema.MaxTies)] = "x"
		}
		all[name] = []byte(`{"rules":[` + strings.Join(rules, ",") + `]}`)
	}
	s := changed(t, new(Set), all)
	req := limit.Request{Key: "c", Tier: "free", Route: "GET /a", Attributes: attributes}
	if found := matchAll(t, s, req); len(found) != limit.MaxLimits {
		t.Errorf("%s has %d limits", req.Route, len(found))
	}
	req.Route = "GET /a/"
	checkRefused(t, s.Match(&req, new(Matches)), "route: has a path that servers can interpret in several ways, which together match 384 limits; at most 192")
}

// plainPath matches paths whose characters all servers take as they are.
var plainPath = regexp.MustCompile(`^[/\w.~!$&'()*+,=:@\[\]-]*$`)

// servedAs returns what each server reads, if it can have a limit.
func servedAs(written string) map[string]string {
	all := map[string]string{}
	for server, read := range usualServers {
		if served := path.Clean("/" + read(written)); plainPath.MatchString(served) && !strings.Contains(served, "/.") {
			all[server] = served
		}
	}
	return all
}

// limitsOf returns the limits of a GET request, by name, each with the counted values.
func limitsOf(t failer, s *Set, path string) map[string]string {
	t.Helper()
	limits := map[string]string{}
	for _, w := range matchAll(t, s, limit.Request{Route: "GET " + path}) {
		if _, twice := limits[w.Rule.Name]; twice {
			t.Fatalf("%s meets %s twice", path, w.Rule.Name)
		}
		counter, err := describeCounter(w.Counter)
		if err != nil {
			t.Fatalf("%v", err)
		}
		limits[w.Rule.Name] = counter.Values[0]
	}
	return limits
}
