package match_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// elsewhere lists patterns in the syntax of other gateways and frameworks: how to write them here,
// and a route that the rule must match before its file is corrected (none if the meaning is not
// certain).
var elsewhere = []struct{ pattern, right, route string }{
	{"/api/*", "/api/", "GET /api/users/7"},
	{"/api/**", "/api/", "GET /api/users/7"},
	{"/*", "/", "GET /"},
	{"POST /*", "POST /", "POST /x/y"},
	{"/api*", "/api/", ""},
	{"/api/v*", "/api/v/", ""},
	{"POST /login.*", "POST /login{.format}", ""},
	{`^/users/sign_in\..*$`, "/users/sign_in{.format}", ""},
	{`POST ^/login\..*`, "POST /login{.format}", ""},
	{`location ~ ^/users/sign_in\..*`, "/users/sign_in{.format}", ""},
	{"^/login{.format}", "/login{.format}", ""},
	{"location /login{.format}", "/login{.format}", ""},
	{"location ~ ^/api.*", "/api/", ""},
	{"^/api.*$", "/api/", ""},
	{"/api.*$", "/api/", ""},
	{"^/api.*/?", "/api/", ""},
	{"^/api.*/?$", "/api/", ""},
	{"^/api.*(/.*)?$", "/api/", ""},
	{"^/api.*(/|$)", "/api/", ""},
	{"^/api.+", "/api/", ""},
	{"^/v1.0.*", "/v1.0/", ""},
	{`^/v1\.0.*`, "/v1.0/", ""},
	{"/users/:id", "/users/{id}", "GET /users/7"},
	{"/users/:id?", "/users/{id}", "GET /users/7"},
	{"GET /users/:id/cards/:id", "GET /users/{id}/cards/{id_}", "GET /users/7/cards/8"},
	{`/users/:id(\d+)`, "/users/{id}", ""},
	{"/users/<id>", "/users/{id}", "GET /users/7"},
	{"/users/<int:id>", "/users/{id}", ""},
	{"/files/<path:rest>", "/files/", "GET /files/a/b"},
	{"/files/*filepath", "/files/", "GET /files/a/b"},
	{"/files/{rest:path}", "/files/", "GET /files/a/b"},
	{"/files/{*rest}", "/files/", "GET /files/a/b"},
	{"/files/{proxy+}", "/files/", "GET /files/a/b"},
	{"/files/{path=**}", "/files/", "GET /files/a/b"},
	{"/files/[...rest]", "/files/", "GET /files/a/b"},
	{"/users/[id]", "/users/{id}", "GET /users/7"},
	{"/users/{user-id}", "/users/{user_id}", "GET /users/7"},
	{"/users/{id:[0-9]+}", "/users/{id}", ""},
	{"/users/*/cards", "/users/{id}/cards", "GET /users/7/cards"},
	{"/users/.*", "/users/", "GET /users/7/cards"},
	{"/users/(.*)", "/users/", "GET /users/7/cards"},
	{"/users/[^/]+", "/users/{id}", "GET /users/7"},
	{"/users/([^/]+)/cards", "/users/{id}/cards", "GET /users/7/cards"},
	{`/users/\d+`, "/users/{id}", ""},
	{"/users/[0-9]+", "/users/{id}", ""},
	{"/a/**/b", noTranslation, ""},
	{"^/x$", "/x", "GET /x"},
	{"^/x/?$", "/x", "GET /x"},
	{"^/$", "/{$}", "GET /"},
	{"^/?$", "/{$}", "GET /"},
	{"^/x/$", "/x/{$}", "GET /x/"},
	{`POST ^/x/(?P<pk>\d+)/$`, "POST /x/{pk}/{$}", ""},
	{"location = /", "/{$}", "GET /"},
	{"location = /x/ {", "/x/{$}", "GET /x/"},
	{"location ~ ^/x/$ {", "/x/{$}", "GET /x/"},
	{"Exact /x/", "/x/{$}", "GET /x/"},
	{"location /", "/", "GET /x"},
	{"path ~ ^/", "/", "GET /x"},
	{"^/(login|signup)$", noTranslation, ""},
	{"^/(login|signup)/$", noTranslation, ""},
	{"^/x(/y)?$", noTranslation, ""},
	{"^/(x)$", noTranslation, ""},
	{"/api/(v1)/.*", noTranslation, ""},
	{"/(shop)/[slug]", noTranslation, ""},
	{"/users/:id/edit(.json)", noTranslation, ""},
	{"/users/:user-id", noTranslation, ""},
	{"/users/<user-id>", noTranslation, ""},
	{"^/users/[a-z][a-z0-9]*$", noTranslation, ""},
	{"/users/:id/edit(.:format)", noTranslation, ""},
	{"/Products(1)/:id", noTranslation, "GET /Products(1)/7"},
	{"/wiki/Go_(language)/*", noTranslation, "GET /wiki/Go_(language)/x"},
	{`^/login\..+$`, noTranslation, ""},
	{`^/.*\.php$`, noTranslation, ""},
	{`^/.*\.php/`, noTranslation, ""},
	{`^/[^/]+\.php$`, noTranslation, ""},
	{"^/[Ll]ogin$", noTranslation, ""},
	{`^/.*?\.php$`, noTranslation, ""},
	{"^/users/.*?/posts$", noTranslation, ""},
	{`^/.*?\.php\?id=1`, noTranslation, ""},
	{"^/.+?id=", noTranslation, ""},
	{"/api(v1)/.*", noTranslation, "GET /api(v1)/x"},
	{"~ ^/x/$ {", noTranslation, ""},
	{`^/v1\.0\..*`, noTranslation, ""},
	{"^/api.*?$", "/api/", ""},
	{"^/api.+?$", "/api/", ""},
	{`^/x\/?$`, noTranslation, ""},
	{"^/x", "/x/", "GET /x/y"},
	{"^/x/", "/x/", "GET /x/y"},
	{`^/x\.json$`, "/x.json", "GET /x.json"},
	{"= /x", "/x", "GET /x"},
	{"~ ^/x/.*$", "/x/", "GET /x/y"},
	{"^~ /x/", "/x/", "GET /x/y"},
	{"^/x/.*", "/x/", "GET /x/y"},
	{"~* ^/x/(.*)", "/x/", "GET /x/y"},
	{"/x(/|$)(.*)", "/x/", "GET /x/y"},
	{"^/x($|/)", "/x/", "GET /x/y"},
	{"/x(/.*)?", "/x/", "GET /x/y"},
	{"/x(.*)", "/x/", "GET /x/y"},
	{"/x/(/|$)(.*)$", "/x/", "GET /x/y"},
	{"/(/|$)(.*)", "/", "GET /x/y"},
	{"PathPrefix /x", "/x/", "GET /x/y"},
	{"Exact /x", "/x", "GET /x"},
	{"path_beg /x", "/x/", "GET /x/y"},
	{"location /x/", "/x/", "GET /x/y"},
	{"location /x {", "/x/", "GET /x/y"},
	{"location = /x", "/x", "GET /x"},
	{`location ~ ^/x/.*\.json$`, noTranslation, ""},
	{"/v[0-9]+/x", noTranslation, ""},
	{"/v[12]/x", noTranslation, ""},
	{"GET /x HTTP/1.1", "GET /x", "GET /x"},
	{"/x?page=1", "/x", "GET /x?page=1"},
	{"/x?", "/x", "GET /x"},
	{"/colou?r", noTranslation, ""},
	{"https://example.com/x", "/x", "GET /x"},
	{"GET https://example.com/x", "GET /x", "GET /x"},
	{"https://example.com", "/", "GET /x"},
	{"get /x", "GET /x", "GET /x"},
	{"GET /x ", "GET /x", "GET /x"},
	{"GET:/x", "GET /x", "GET /x"},
	{"PROPFIND /x/*", "PROPFIND /x/", "PROPFIND /x/y"},
	{"ANY /x", "/x", "PUT /x"},
	{"all /x", "/x", "PUT /x"},
	{"* /x", "/x", "PUT /x"},
	{"GET,POST /x", "GET /x", ""},
	{"GET|POST /x", "GET /x", ""},
	{"[GET, POST] /x", "GET /x", ""},
	{"POST", "POST /", ""},
	{"get", "GET /", ""},
	{"GET,POST", "GET /", ""},
	{"ANY", "the whole name, or * for every request", ""},
	{".*", "*", "GET /x"},
	{"**", "*", "job"},
	{"charge.*", "the whole name, or * for every request", ""},
	{"job ", "job", "job"},
}

const noTranslation = "a pattern for each path, with {id} for any one segment or a final / for every path below"

func TestWarningNamesThePatternThatApplies(t *testing.T) {
	const want = "; write /users/{$}; until you change it, it is read as /users/"
	warnings := parse(t, tierOf(`route_pattern: "^/users/$"`)).Warnings()
	if len(warnings) != 1 || !strings.HasSuffix(warnings[0], want) {
		t.Errorf("the warnings are %q, want one that ends in %q", warnings, want)
	}
}

func TestPatternsOfOthers(t *testing.T) {
	for _, tt := range elsewhere {
		s, err := Parse("rules.yaml", []byte(tierOf(fmt.Sprintf("route_pattern: %q", tt.pattern))))
		if err != nil {
			t.Errorf("%s keeps a node away: %v", tt.pattern, err)
			continue
		}
		if w := s.Warnings(); len(w) != 1 || !strings.Contains(w[0], "rules.yaml:3:82: tiers.default[0].route_pattern: ") || !strings.Contains(w[0], "; write "+tt.right+"; ") {
			t.Errorf("%s: warnings %q, want %s", tt.pattern, w, tt.right)
		}
		if got := ruleName(match(t, s, limit.Request{Route: tt.route})); tt.route != "" && got != "default/r0" {
			t.Errorf("%s does not limit %s", tt.pattern, tt.route)
		}
		checkRefused(t, s.Check(), "; write "+tt.right)
		rule := fmt.Sprintf(`{"name":"r","route_pattern":%q,%s}`, tt.pattern, countTen)
		for _, body := range []string{rule, `{"rules":[` + rule + `]}`} {
			_, err := ParseTierBody("free", []byte(body), nil)
			checkRefused(t, err, "; write "+tt.right)
		}
		_, err = ParseClientBody("c", []byte(`{"rules":[`+rule+`]}`))
		checkRefused(t, err, "; write "+tt.right)
	}
}

// Version 0.5.0 applies the named rule of each file. A different translation could drop that rule,
// and its override would then keep the node from starting.
func TestTranslationsKeepReleasedFilesWorking(t *testing.T) {
	for _, tt := range []struct{ first, second, rule, route string }{
		{"^/$", "POST /", "r0", "GET /"},
		{"location = /", "POST /", "r0", "GET /"},
		{"^/users/$", "POST /users/", "r0", "GET /users/"},
		{`^/api/login\/?$`, "POST ^/api/", "r1", "POST /api/orders"},
		{"^/tel/+1555$", "/other", "r0", "GET /tel/+1555"},
	} {
		file := tierOf(fmt.Sprintf("route_pattern: %q", tt.first), fmt.Sprintf("route_pattern: %q", tt.second))
		file += fmt.Sprintf("\nclients: {c: {tier: default, overrides: {%s: {limit: 5}}}}", tt.rule)
		s := parse(t, file)
		got := ruleName(match(t, s, limit.Request{Route: tt.route}))
		if got != "default/"+tt.rule {
			t.Errorf("with %s and %s, %s gets the rule %q, want %s", tt.first, tt.second, tt.route, got, tt.rule)
		}
	}
}

// Released versions accept these mistakes wherever a pattern can stand, so they only get a warning.
func TestValidPatternsThatAreMistakes(t *testing.T) {
	for pattern, want := range map[string]string{
		"GET|PURGE /x":          "matches no request",
		"| /x":                  "matches no request",
		"/login(.:format)":      "write {.format} in place of (.:format)",
		"POST /a%20b(.:format)": `"POST /a%20b(.:format)" is taken literally`,
		"/a/(.:format)":         "write a pattern for each path",
		"/feed.xml(.:format)":   "write a pattern for each path",
		"login(.:format)":       "write a pattern for each path",
	} {
		for _, file := range []string{
			tierOf(fmt.Sprintf("route_pattern: %q", pattern)),
			tierOf(fmt.Sprintf("costs: {%q: 5}", pattern)),
			fmt.Sprintf("exempt: [{route: %q}]", pattern),
			fmt.Sprintf("blocked: [{client: a, route: %[1]q}, {client: b, route: %[1]q}]", pattern),
		} {
			s := parse(t, file)
			if w := s.Warnings(); len(w) != 1 || !strings.Contains(w[0], want) {
				t.Errorf("%s: warnings %q, want one with %q", file, w, want)
			}
			for name := range s.Entities() {
				if w := s.WarningsAbout(name); len(w) != 1 || !strings.Contains(w[0], want) {
					t.Errorf("%s: warnings about %s: %q, want one with %q", file, name, w, want)
				}
			}
			if err := s.Check(); err != nil {
				t.Errorf("%s is refused: %v", file, err)
			}
		}
	}
}

func TestPatternWarningsAreBounded(t *testing.T) {
	var costs []string
	for i := range 100 {
		costs = append(costs, fmt.Sprintf(`"/page%d(.:format)": 1`, i))
	}
	s := parse(t, tierOf("costs: {"+strings.Join(costs, ", ")+"}"))
	w := s.WarningsAbout(tierName("default"))
	if len(w) != 11 || !strings.HasSuffix(w[10], "not shown: 90") {
		t.Errorf("got %q, want ten warnings and a count of the rest", w)
	}
}

// A corrected pattern needs no further correction.
func TestWhatIsRightIsRight(t *testing.T) {
	for _, tt := range elsewhere {
		if strings.HasPrefix(tt.right, "the whole name") || tt.right == noTranslation {
			continue
		}
		s := parse(t, tierOf(fmt.Sprintf("route_pattern: %q", tt.right)))
		if err := s.Check(); err != nil || len(s.Warnings()) > 0 {
			t.Errorf("%s, for %s: %v, %q", tt.right, tt.pattern, err, s.Warnings())
		}
	}
}

// A body from an older node keeps its text, because nodes compare bodies byte by byte. Nodes that
// receive it warn.
func TestStoredPatternsStayAsWritten(t *testing.T) {
	const old = `{"rules":[{"name":"a","route_pattern":"%s","by":["client"],"algorithm":"token_bucket","limit":10,"window":"60s","burst":10,"on_failure":"local","durability":"auto","on_missing":"skip","retry_jitter":"full"}]}`
	for _, pattern := range []string{"/api/*", "/users/:id", "get /x", "POST", "/a/**/b", "/x?page=1", "GET /x "} {
		body := fmt.Sprintf(old, pattern)
		s, warnings := new(Set).WithLenient(map[EntityName][]byte{tierName("free"): []byte(body)})
		if got, _ := s.Entity(tierName("free")); string(got) != body {
			t.Errorf("%s\nbecame\n%s", body, got)
		}
		if len(warnings) != 1 || !strings.Contains(warnings[0], "tier/free:1:") {
			t.Errorf("%s: warnings %q", pattern, warnings)
		}
		if _, warnings = s.WithLenient(map[EntityName][]byte{tierName("other"): []byte(`{"rules":[]}`)}); len(warnings) > 0 {
			t.Errorf("%s is warned of again: %q", pattern, warnings)
		}
		if _, err := s.With(map[EntityName][]byte{tierName("other"): []byte(body)}); err != nil {
			t.Errorf("%s, as a changed rule file has it: %v", pattern, err)
		}
	}
}

// Nodes of older versions can read every body that a file leads to. They take patterns as an
// http.ServeMux does, and drop a whole tier for one that they cannot read.
func TestLawOlderNodesReadWhatSpreads(t *testing.T) {
	segment := rapid.SampledFrom([]string{"a", "b", "*", "**", ":id", "{id}", "{x}", ".*", "[^/]+", "<id>", "b*", "{user-id}"})
	rapid.Check(t, func(t *rapid.T) {
		var fields []string
		for range rapid.IntRange(1, 5).Draw(t, "rules") {
			pattern := rapid.SampledFrom([]string{"", "", "GET ", "get ", "ANY ", "* ", "^", "GET,POST "}).Draw(t, "method")
			for range rapid.IntRange(1, 3).Draw(t, "segments") {
				pattern += "/" + segment.Draw(t, "segment")
			}
			fields = append(fields, fmt.Sprintf("route_pattern: %q", pattern))
		}
		s, err := Parse("rules.yaml", []byte(tierOf(fields...)))
		if err != nil {
			return
		}
		older := route.NewPatternSet()
		for _, pattern := range s.PatternsOf("default") {
			if _, problem := older.Add(pattern, ""); problem != "" {
				t.Fatalf("of %q there spreads %q, which %s", fields, pattern, problem)
			}
		}
	})
}

// A single rule can be set beside rules with foreign patterns, and replaces the one whose foreign
// pattern means the same.
func TestOneRuleBesideOldPatterns(t *testing.T) {
	s := parse(t, tierOf(`route_pattern: "/api/*"`, `route_pattern: "/users/:id"`))
	now, _ := s.Entity(tierName("default"))
	body, err := ParseTierBody("default", []byte(`{"route_pattern":"/api/","algorithm":"fixed_window","limit":3,"window":"1s"}`), now)
	if err != nil {
		t.Fatal(err)
	}
	s = changed(t, s, map[EntityName][]byte{tierName("default"): body})
	if w := match(t, s, limit.Request{Route: "GET /api/x"}); ruleName(w) != "default/r0" || w.Rule.Limit != 3 {
		t.Errorf("the limit is %s of %d", ruleName(w), w.Rule.Limit)
	}
	if w := match(t, s, limit.Request{Route: "GET /users/7"}); ruleName(w) != "default/r1" {
		t.Errorf("beside it is %s", ruleName(w))
	}
	_, err = ParseTierBody("default", []byte(`{"route_pattern":"/more/*",`+countTen+`}`), now)
	checkRefused(t, err, "tier/default:1:18: route_pattern: \"/more/*\" is not valid pattern syntax in ringlimit; write /more/")
}

// A valid pattern wins over a foreign one that would conflict with it, so that valid files keep
// their meaning.
func TestMeantPatternsDoNotGetInTheWay(t *testing.T) {
	s := parse(t, tierOf(`route_pattern: "/*/b"`, `route_pattern: "/a/{x}"`, `route_pattern: "/c/:x"`, `route_pattern: "/c/{x}"`))
	for route, want := range map[string]string{"GET /a/b": "default/r1", "GET /x/b": "", "GET /c/7": "default/r2 default/r3"} {
		if got := ruleNames(matchAll(t, s, limit.Request{Route: route})); got != want {
			t.Errorf("%s has the limits %q, want %q", route, got, want)
		}
	}
	if w := s.Warnings(); len(w) != 2 || !strings.Contains(w[0], "until you change it, the rule limits nobody") && !strings.Contains(w[0], "only a route with exactly that name") {
		t.Errorf("warnings %q", w)
	}
}

// routeFor returns a route that a pattern must match.
func routeFor(pattern string) string {
	if !strings.Contains(pattern, "/") {
		return pattern
	}
	if stem, ok := strings.CutSuffix(pattern, "{.format}"); ok {
		return routeFor(stem) + ".json"
	}
	method, path, ok := strings.Cut(strings.TrimSpace(pattern), " ")
	if !ok || strings.Contains(method, "/") {
		method, path = "PUT", strings.TrimSpace(pattern)
	}
	segments := strings.Split(strings.TrimSpace(path), "/")
	for i, s := range segments {
		_, err := url.PathUnescape(s)
		switch {
		case s == "{$}":
			segments[i] = ""
		case strings.HasPrefix(s, "{"):
			segments[i] = "x"
		case err != nil: // the pattern means a percent sign, which a request has to escape
			segments[i] = strings.ReplaceAll(s, "%", "%25")
		}
	}
	return method + " " + strings.ReplaceAll(strings.Join(segments, "/"), " ", "%20")
}

// checkAccepted checks that a pattern that is accepted without a warning matches some route.
func checkAccepted(t failer, pattern string) {
	t.Helper()
	body, err := ParseTierBody("default", schema.Encode(map[string]any{
		"name": "r0", "route_pattern": pattern, "algorithm": "fixed_window", "limit": 1, "window": "1s"}), nil)
	if err != nil {
		return
	}
	s, err := new(Set).With(map[EntityName][]byte{tierName("default"): body})
	if err != nil {
		t.Fatalf("%q is accepted, and then not: %v", pattern, err)
	}
	if w := s.Warnings(); len(w) == 1 && strings.Contains(w[0], "matches no request") {
		return
	}
	var m Matches
	err = s.Match(&limit.Request{Key: "k", Route: routeFor(pattern)}, &m)
	if err != nil || !slices.ContainsFunc(m.Winners, func(w Winner) bool { return w.Rule.Name == "r0" }) {
		t.Fatalf("%q is accepted, but does not limit %q: %v", pattern, routeFor(pattern), err)
	}
}

func TestLawAcceptedPatternsMatch(t *testing.T) {
	piece := rapid.SampledFrom([]string{"/", "/", "a", "b", "GET ", "post ", "* ", "*", "**", ":id", "{id}", "{x...}", "{$}", "{.format}", "<id>", "[id]", ".*", `\d+`, "[^/]+", "^", "$", "?", "?a=b", " ", "%2F", "%61", ".", ";a", "+", "(", ")", "|", ","})
	rapid.Check(t, func(t *rapid.T) {
		checkAccepted(t, strings.Join(rapid.SliceOfN(piece, 1, 7).Draw(t, "pattern"), ""))
	})
}

// FuzzPattern checks that an accepted pattern matches some route.
func FuzzPattern(f *testing.F) {
	for _, tt := range elsewhere {
		f.Add(tt.pattern)
		f.Add(tt.right)
	}
	f.Fuzz(func(t *testing.T, pattern string) {
		if utf8.ValidString(pattern) { // otherwise it cannot be written as JSON
			checkAccepted(t, pattern)
		}
	})
}
