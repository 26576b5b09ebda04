package match_test

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/limit"
)

// With IgnoringPathCase, the letter case of paths does not matter, in requests and patterns, also
// after changes.
func TestIgnoringPathCase(t *testing.T) {
	exact := parse(t, tierOf(`route_pattern: "POST /V1/Charges"`, `route_pattern: "GET /v1/Users/{id}"`, `route_pattern: "/Ünits/"`,
		`route_pattern: "GET /v1/users/{id}"`, `route_pattern: "Charge.Create"`, `by: [route], route_pattern: "*"`))
	s := exact.IgnoringPathCase()
	s = changed(t, s, map[EntityName][]byte{tierName("free"): []byte(`{"rules":[{"name":"new","by":["route"],` + countTen + `}]}`)})
	s, _ = s.WithLenient(map[EntityName][]byte{tierName("more"): []byte(`{"rules":[{"name":"new","route_pattern":"/Old/:id",` + countTen + `}]}`)})
	for _, tt := range []struct{ tier, route, want, exact string }{
		{"", "POST /v1/charges", "default/r0 default/r5", "default/r5 default/r0"},
		{"", "POST /V1/CHARGES/", "default/r5 default/r0", "default/r5 default/r0"},
		{"", "POST /V1%2fCharges", "default/r5 default/r0", "default/r5 default/r0"},
		{"", "GET /V1/USERS/Bob", "default/r1 default/r3 default/r5", "default/r5 default/r1 default/r3"},
		{"", "GET /%C3%9CNITS/x", "default/r2 default/r5", "default/r5 default/r2"},
		{"", "charge.create", "default/r5", "default/r5"}, // not a path
		{"more", "GET /oLD/7", "more/new default/r5", ""},
	} {
		if got := ruleNames(matchAll(t, s, limit.Request{Tier: tt.tier, Route: tt.route})); got != tt.want {
			t.Errorf("%s has the limits %q, want %q", tt.route, got, tt.want)
		}
		if tt.exact != "" {
			if got := ruleNames(matchAll(t, exact, limit.Request{Route: tt.route})); got != tt.exact {
				t.Errorf("without the setting %s has the limits %q, want %q", tt.route, got, tt.exact)
			}
		}
	}
	counted := func(route string) string {
		return string(matchAll(t, s, limit.Request{Tier: "free", Route: route})[0].Counter)
	}
	if counted("GET /Any/Path") != counted("GET /any/path") || counted("GET /any%5CPath;x") != counted("GET /any/path") {
		t.Error("two counters for one path")
	}
	for name, body := range exact.Entities() {
		if now, _ := s.Entity(name); string(now) != string(body) {
			t.Errorf("%s is %s, was %s", name, now, body)
		}
	}
}

const mixedCase = `
tiers:
  default:
    - {name: rest, algorithm: token_bucket, limit: 10, window: 60s, costs: {"/": 2, /bulkExport: 9, /cheap: 1}}
    - {name: login, route_pattern: "POST /login{.format}", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: trial, route_pattern: "POST /Login{.format}", shadow: true, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: reset, route_pattern: "POST /resetPassword", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: Files, route_pattern: "/Files/", priority: 1, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: files, route_pattern: "/files/", priority: 1, algorithm: token_bucket, limit: 10, window: 60s}
    - {name: api, route_pattern: "/api/", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: user, route_pattern: "/api/users/{id}", algorithm: token_bucket, limit: 10, window: 60s}
    - {name: free, route_pattern: "/api/free", unlimited: true}
blocked: [{route: /admin/}, {route: /dropTable}]
exempt: [{route: /healthz}, {route: "/getStatus/{id}"}]
`

func TestLimitsMatchInAnyCase(t *testing.T) {
	s := parse(t, mixedCase)
	for route, want := range map[string]string{
		"POST /login":              "login",
		"POST /LOGIN.json":         "rest login trial",
		"POST /%4Cogin":            "rest trial login", // a shadow rule lifts no limit
		"POST /resetPassword":      "reset",
		"POST /resetpassword":      "rest reset",
		"POST /x/../RESETPASSWORD": "rest reset",
		"POST /re%C5%BFetPassword": "rest reset",
		"GET /files/A":             "files",
		"GET /Files/a":             "Files",
		"GET /FILES":               "rest Files files",
		"GET /api/users/Ann":       "user",
		"GET /api/Users/ann":       "api user",
		"GET /api/free":            "",
		"GET /api/FREE":            "api",
		"GET /API/free":            "rest api",
	} {
		got := ruleNames(matchAll(t, s, limit.Request{Route: route}))
		got = strings.ReplaceAll(got, "default/", "")
		if got != want {
			t.Errorf("%s has the limits %q, want %q", route, got, want)
		}
	}
}

func TestTheHighestCostOfAnyCaseApplies(t *testing.T) {
	s := parse(t, mixedCase)
	for route, want := range map[string]int{"/bulkExport": 9, "/bulkexport": 9, "/BULKEXPORT/": 9, "/cheap": 1, "/Cheap": 2} {
		if got := matchAll(t, s, limit.Request{Route: route})[0].Weight; int(got) != want {
			t.Errorf("%s costs %d, want %d", route, got, want)
		}
	}
}

func TestBansMatchInAnyCaseAndExemptionsAsWritten(t *testing.T) {
	s := parse(t, mixedCase)
	for route, want := range map[string]EntityKind{
		"/ADMIN":       BlockedEntity,
		"/x/../Admin/": BlockedEntity,
		"/droptable":   BlockedEntity,
		"/healthz":     ExemptEntity,
		"/HEALTHZ":     "",
		"/getStatus/A": ExemptEntity,
		"/getstatus/a": "",
	} {
		if got := s.Lists().Listing(&limit.Request{Route: route}, time.Time{}).Kind; got != want {
			t.Errorf("%s is %q, want %q", route, got, want)
		}
	}
}

// Paths that differ in case may be different resources, such as short links.
func TestCountersByRouteKeepTheCase(t *testing.T) {
	s := parse(t, tierOf("by: [route]"))
	if got := limitsOf(t, s, "/s/aB")["r0"]; got != "GET /s/aB" {
		t.Errorf("/s/aB is counted as %s", got)
	}
}

func drawCase(t *rapid.T, text string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' && rapid.Bool().Draw(t, "capital") {
			return r - 'a' + 'A'
		}
		return r
	}, text)
}

// In whatever case the patterns and a path are written, the limits apply that would if all were in lowercase.
func TestLawNoCaseDodgesALimit(t *testing.T) {
	lowercase := parse(t, manyPaths)
	rapid.Check(t, func(t *rapid.T) {
		s := parse(t, strings.NewReplacer("/a", drawCase(t, "/a"), "/b", drawCase(t, "/b")).Replace(manyPaths))
		path := drawSpelling(t)
		written := drawCase(t, path)
		meets := limitsOf(t, s, written)
		for name := range limitsOf(t, lowercase, path) {
			if _, too := meets[name]; !too {
				t.Fatalf("%s has the limit %s, but %s has %v", path, name, written, meets)
			}
		}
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
