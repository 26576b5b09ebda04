package rules

import (
	"testing"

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
		{"", "POST /v1/charges", "default/r0 default/r5", "default/r5"},
		{"", "POST /V1/CHARGES/", "default/r5 default/r0", "default/r5"},
		{"", "POST /V1%2fCharges", "default/r5 default/r0", "default/r5 default/r0"},
		{"", "GET /V1/USERS/Bob", "default/r1 default/r3 default/r5", "default/r5"},
		{"", "GET /%C3%9CNITS/x", "default/r2 default/r5", "default/r5"},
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
