package match_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

const countTen = `"algorithm":"token_bucket","limit":10,"window":"60s"`

func tierName(name string) EntityName { return EntityName{Kind: TierEntity, Name: name} }
func clientName(id string) EntityName { return EntityName{Kind: ClientEntity, Name: id} }

// changed returns the Set after changes that must be valid.
func changed(t failer, s *Set, changes map[EntityName][]byte) *Set {
	t.Helper()
	next, err := s.With(changes)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return next
}

func TestWith(t *testing.T) {
	a := changed(t, new(Set), map[EntityName][]byte{
		tierName("free"):      []byte(`{"rules":[{"name":"all",` + countTen + `}]}`),
		clientName("c/1\x00"): []byte(`{"tier":"free"}`),
	})
	b := changed(t, a, map[EntityName][]byte{clientName("d"): []byte(`{"rules":[{"name":"own","unlimited":true}]}`)})
	if a.Compiled(tierName("free")).Origin != b.Compiled(tierName("free")).Origin {
		t.Error("a tier that did not change was compiled again")
	}
	if _, ok := a.Entity(clientName("d")); ok {
		t.Error("the old Set has changed")
	}
	if got := ruleNames(matchAll(t, b, limit.Request{Key: "c/1\x00"})); got != "free/all" {
		t.Errorf("a client's tier gives it %q", got)
	}
	if got := ruleNames(matchAll(t, b, limit.Request{Key: "d", Tier: "free"})); got != "" {
		t.Errorf("an unlimited client has %q", got)
	}
	var names []string
	for n, body := range b.Entities() {
		names = append(names, n.String())
		if again := changed(t, b, map[EntityName][]byte{n: body}); again.Compiled(n).Origin != b.Compiled(n).Origin {
			t.Errorf("%v: its own canonical body is a change", n)
		}
	}
	if !slices.Equal(names, []string{"tier/free", "client/c/1\x00", "client/d"}) {
		t.Errorf("entities are %q", names)
	}
	c := changed(t, b, map[EntityName][]byte{clientName("c/1\x00"): nil, tierName("free"): nil})
	if got := string(c.LimitsJSON()); got != `{"tiers":{},"clients":{"d":{"rules":[{"name":"own","by":["client"],"unlimited":true}]}}}` {
		t.Errorf("what is left is %s", got)
	}
}

func TestWithRefuses(t *testing.T) {
	s := parse(t, "tiers: {free: [{name: a, algorithm: token_bucket, limit: 1, window: 1s}]}\nclients: {c: {tier: free}}")
	rule := func(fields string) string { return `{"rules":[{"name":"x",` + fields + `}]}` }
	tests := []struct {
		name       EntityName
		body, want string
	}{
		{tierName("free"), rule(`"algorithm":"token_bucket","limit":-5,"window":"1s"`), "tier/free:1:58: rules[0].limit: is -5; it must be an integer"},
		{tierName("free"), rule(countTen + `,"limit":1`), "rules[0].limit: appears twice"},
		{tierName("free"), rule(countTen + `,"colour":1`), "rules[0].colour: unknown field; expected one of: name"},
		{tierName("free"), rule(countTen + `,"window_s":60`), "rules[0].window_s: is an alternative to window"},
		{tierName("free"), rule(`"algorithm":"fixed_window","limit":1,"window_s":60,"window":"60s"`), "rules[0].window_s: is an alternative to window"},
		{tierName("free"), rule(`"algorithm":"fixed_window","limit":1,"window_s":60,"window":""`), "rules[0].window_s: is an alternative to window"},
		{tierName("free"), rule(`"algorithm":"fixed_window","limit":1,"window_s":0`), "rules[0].window_s: is 0; it must be a whole number from 1 to 3155760000"},
		{tierName("free"), rule(`"algorithm":"fixed_window","limit":1,"window_s":3155760001`), "rules[0].window_s: is 3155760001; it must be a whole number from 1"},
		{tierName("free"), rule(`"algorithm":"fixed_window","limit":1,"window_s":0.5`), "rules[0].window_s: is 0.5; it must be a whole number"},
		{tierName("free"), rule(`"unlimited":true,"limit":1`), "rules[0].limit: has no effect with unlimited: true"},
		{tierName("free"), rule(countTen + `,"priority":2000000`), "rules[0].priority: is 2000000"},
		{tierName("free"), `{"rules":[]} x`, "tier/free:1:14: is not a single JSON value"},
		{tierName("free"), `{"rules":[{"name":"a",` + countTen + `},{"name":"a",` + countTen + `}]}`, `rules[1].name: "a" is already the name of the rule at rules[0]`},
		{tierName("free"), ``, "is not a single JSON value"},
		{tierName("free"), " \n ", "tier/free:1:1: is not a single JSON value"},
		{tierName("free"), `{"rules": `, "tier/free:1:10: is not a single JSON value"},
		{tierName("free"), strings.Repeat("[", 1000), "is nested more than 300 levels deep"},
		{tierName("frée"), `{"rules":[]}`, "a name must be printable ASCII"},
		{clientName(""), `{"rules":[]}`, "is empty"},
		{clientName("d"), `{"tier":"gold"}`, `client/d:1:1: tier: "gold" is unknown; expected one of: free`},
		{clientName("d"), `{}`, "is empty; give the client"},
		{EntityName{Kind: "node", Name: "x"}, `{}`, "is not a tier, client or domain"},
	}
	for _, tt := range tests {
		next, err := s.With(map[EntityName][]byte{tt.name: []byte(tt.body)})
		var bad *Error
		if !errors.As(err, &bad) || next != nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%v, %s: error %v\nwant %s", tt.name, tt.body, err, tt.want)
		}
	}
	if _, err := s.With(map[EntityName][]byte{tierName("free"): nil}); err == nil || !strings.Contains(err.Error(), `tier/free:1:1: is the tier of "c" and 0 more clients`) {
		t.Errorf("a tier in use is deleted: %v", err)
	}
}

func TestWithLenient(t *testing.T) {
	s := parse(t, "tiers: {default: [{name: d, algorithm: token_bucket, limit: 1, window: 1s}], free: []}\nclients: {c: {tier: free}}")
	next, warnings := s.WithLenient(map[EntityName][]byte{tierName("free"): nil, tierName("new"): []byte(`{"rules":[{"name":"x","colour":1}]}`)})
	if len(warnings) < 2 || !strings.Contains(strings.Join(warnings, "\n"), `client/c: tier: "free" does not exist; the tier default applies`) || !strings.Contains(warnings[0], "; ignored") {
		t.Errorf("warnings %q", warnings)
	}
	if got := ruleNames(matchAll(t, next, limit.Request{Key: "c"})); got != "default/d" {
		t.Errorf("a client without its tier has %q", got)
	}
	if _, ok := next.TierJSON("new"); ok {
		t.Error("a body that cannot be read is there")
	}
	if again, warnings := next.WithLenient(map[EntityName][]byte{clientName("e"): []byte(`{"rules":[]}`)}); len(warnings) != 0 || len(again.Warnings()) != 1 {
		t.Errorf("later warnings %q, all %q", warnings, again.Warnings())
	}
}

// The two sides of a network partition may together have too many tiers. Then tiers can be
// changed and deleted, but not added.
func TestTooManyTiersCanBeMadeFewer(t *testing.T) {
	merged := map[EntityName][]byte{}
	for i := range MaxTiers + 2 {
		merged[tierName("t"+strconv.Itoa(i))] = []byte(`{"rules":[]}`)
	}
	s, warnings := new(Set).WithLenient(merged)
	if len(s.Tiers()) != MaxTiers+2 {
		t.Fatal(len(s.Tiers()), warnings)
	}
	if _, err := s.With(map[EntityName][]byte{tierName("t0"): []byte(`{"rules":[{"name":"x",` + countTen + `}]}`)}); err != nil {
		t.Errorf("changing one: %v", err)
	}
	if _, err := s.With(map[EntityName][]byte{tierName("t0"): nil}); err != nil {
		t.Errorf("deleting one: %v", err)
	}
	if _, err := s.With(map[EntityName][]byte{tierName("new"): []byte(`{"rules":[]}`)}); err == nil || !strings.Contains(err.Error(), "at most 1000 are allowed") {
		t.Errorf("adding one: %v", err)
	}
}

func TestParseTierBody(t *testing.T) {
	s := parse(t, `tiers: {free: [{name: a, algorithm: token_bucket, limit: 1, window: 1s}, {name: b, algorithm: fixed_window, limit: 1, window: 1s}]}`)
	for _, tt := range []struct{ body, want string }{
		{`{"route_pattern":"POST /v1/charges","algorithm":"token_bucket","limit":5,"window_s":60,"burst":2}`, "a b POST /v1/charges"},
		{`{"name":"a",` + countTen + `}`, "a b"},
		{`{"rules":[{"name":"z",` + countTen + `}]}`, "z"},
		{`{"rules":[]}`, ""},
	} {
		body, err := ParseTierBody("free", []byte(tt.body), bodyOf(s, "free"))
		if err != nil {
			t.Errorf("%s: %v", tt.body, err)
			continue
		}
		var names []string
		for r := range changed(t, s, map[EntityName][]byte{tierName("free"): body}).Rules() {
			names = append(names, r.Name)
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s makes the rules %q, want %q", tt.body, got, tt.want)
		}
	}
	if _, err := ParseTierBody("free", []byte(`{"name":"a","algorithm":"token_bucket","limit":-1,"window_s":1}`), bodyOf(s, "free")); err == nil || !strings.Contains(err.Error(), "tier/free:1:48: limit: is -1") {
		t.Errorf("a bad rule: %v", err)
	}
}

func TestDiff(t *testing.T) {
	a := parse(t, "tiers: {free: [{name: a, algorithm: token_bucket, limit: 1, window: 1s}, {name: b, algorithm: token_bucket, limit: 1, window: 1s}], gone: []}")
	b := parse(t, "tiers: {free: [{name: a, algorithm: token_bucket, limit: 1, burst: 1, window: 2s, priority: 3}, {name: c, unlimited: true}]}\nclients: {x: {tier: free}}")
	var got []string
	for _, c := range diff.Sets(a, b) {
		got = append(got, c.String())
	}
	want := []string{
		`tier/free: a.window: "1s" -> "2s"`, `tier/free: a.priority: added: 3`,
		`tier/free: c: added: {"name":"c","by":["client"],"unlimited":true}`,
		`tier/free: b: removed: {"name":"b","by":["client"],"algorithm":"token_bucket","limit":1,"window":"1s","burst":1,"on_failure":"local","durability":"auto","on_missing":"skip","retry_jitter":"full"}`,
		`tier/gone: removed: {"rules":[]}`, `client/x: added: {"tier":"free","rules":[]}`,
	}
	if !slices.Equal(got, want) || len(diff.Sets(b, b)) != 0 {
		t.Errorf("changes are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// FuzzBodies checks that problems are explained, and that accepted bodies are canonical and can
// be put into a Set.
func FuzzBodies(f *testing.F) {
	for _, seed := range []string{`{"rules":[{"name":"x",` + countTen + `}]}`, `{"route_pattern":"GET /{x}",` + countTen + `}`, `{"tier":"free","rules":[]}`, `{"rules":[{"name":"u","unlimited":true,"by":["ip"],"priority":-1}]}`, `[`, `{"rules":null}`, `{"a":1}{`, "\"\xff\""} {
		f.Add([]byte(seed), "free")
	}
	f.Add([]byte(`{"route_pattern":"/b","limit":1,"algorithm":"leaky_bucket","window_s":1}`), "free")
	f.Add([]byte(`{"route_pattern":"/c","unlimited":true,"priority":1}`), "free")
	s := parse(f, `
tiers:
  free:
    - {name: a, algorithm: token_bucket, limit: 1, window: 1s}
    - {name: b, route_pattern: /b, unlimited: true}
    - {name: c, route_pattern: /c, by: [ip], on_failure: deny, on_missing: deny, algorithm: token_bucket, limit: 1, window: 1s}
    - {name: d1, route_pattern: /d, algorithm: token_bucket, limit: 1, window: 1s}
    - {name: d2, route_pattern: /d, algorithm: token_bucket, limit: 1, window: 1s}
`)
	f.Fuzz(func(t *testing.T, body []byte, name string) {
		if tier, err := ParseTierBody(name, body, bodyOf(s, name)); err == nil {
			checkCanonical(t, s, tierName(name), tier)
		}
		client, err := ParseClientBody(name, body)
		if err != nil || strings.Contains(string(client), `"tier"`) {
			return
		}
		if s.IsMalformedID(name) { // ParseClientBody accepts this id, but the Set must refuse it
			if _, err := s.With(map[EntityName][]byte{clientName(name): client}); err == nil {
				t.Fatalf("the client %q is accepted, but applies to no request", name)
			}
			return
		}
		checkCanonical(t, s, clientName(name), client)
	})
}

func checkCanonical(t failer, s *Set, n EntityName, body []byte) {
	t.Helper()
	if got, ok := changed(t, s, map[EntityName][]byte{n: body}).Entity(n); !ok || string(got) != string(body) {
		t.Fatalf("%s becomes %s", body, got)
	}
	if again, err := schema.ParseEntityName(n.String()); err != nil || again != n {
		t.Fatalf("%q is read as %v, %v", n, again, err)
	}
}
