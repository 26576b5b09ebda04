package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/membership/level"
)

// A field without a level would be stored while the previous release is a member, and that release would drop
// the field's whole tier or client. Only fields that ruleJSON has can be as old as the first release.
func TestEveryRuleFieldHasALevel(t *testing.T) {
	newer := map[string]uint8{"counter": level.Refunds, "always": level.Refunds, "block_for": level.Refunds, "starts": level.Refunds}
	for _, f := range ruleFields {
		switch {
		case f.write == nil && f.level != newer[f.name]:
			t.Errorf("%s has level %d, but was released with level %d", f.name, f.level, newer[f.name])
		case f.write != nil && (f.level < level.RouteCosts || f.level > level.Current):
			t.Errorf("%s has level %d; give it the capability of the release that adds it", f.name, f.level)
		}
	}
}

func TestEveryEntityFieldHasALevel(t *testing.T) {
	var fields []string
	for _, file := range []string{"clients: {a: {tier: t, nonsense: 1}}", "blocked: [{ip: 192.0.2.1, nonsense: 1}]"} {
		err := ReadFile("rules.yaml", []byte(file), newCollector())
		_, rest, _ := strings.Cut(fmt.Sprint(err), "expected one of: ")
		expected, _, _ := strings.Cut(rest, "\n")
		fields = append(fields, strings.Split(expected, ", ")...)
	}
	slices.Sort(fields)
	fields = slices.Compact(fields)
	if known := slices.Sorted(maps.Keys(entityFieldLevels)); !slices.Equal(fields, known) {
		t.Errorf("clients and list entries have the fields\n%q\nbut these have a level:\n%q", fields, known)
	}
}

func TestDowngradeRemovesCosts(t *testing.T) {
	known, missing := Downgrade(TierEntity, []byte(`{"rules":[{"name":"a","costs":{"/x":2}}]}`), level.Refunds)
	if string(known) != `{"rules":[{"name":"a"}]}` || !slices.Equal(missing, []Need{{"rules[0].costs", level.RouteCosts}}) {
		t.Errorf("got %s without %v", known, missing)
	}
}

func TestDowngrade(t *testing.T) {
	for _, c := range []struct {
		kind                 EntityKind
		body, known, missing string
	}{
		{"tier", `{"rules":[{"name":"<a>","limit":5}]}`, `{"rules":[{"name":"<a>","limit":5}]}`, "[]"},
		{"domain", `{"descriptors":[{"key":"counter"}]}`, `{"descriptors":[{"key":"counter"}]}`, "[]"},
		{"regions", `["eu"]`, `["eu"]`, "[]"},
		{"blocked", `{"ip":"192.0.2.1"}`, "", "[{blocked 1}]"},
		{"client", `{"tier":"pro","billing_day":3}`, `{"tier":"pro"}`, "[{billing_day 1}]"},
		{"tier", `{"rules":[{"name":"a"},{"name":"<b>","counter":"c"}]}`, `{"rules":[{"name":"a"},{"name":"<b>"}]}`, "[{rules[1].counter 1}]"},
		{"tier", `{"rules":[{"name":"a","by":["everyone"]}]}`, `{"rules":[]}`, `[{rules[0].by: ["everyone"] 1}]`},
	} {
		known, missing := Downgrade(c.kind, []byte(c.body), level.Original)
		if string(known) != c.known || fmt.Sprint(missing) != c.missing {
			t.Errorf("%s %s became %s without %v, want %s without %s", c.kind, c.body, known, missing, c.known, c.missing)
		}
		for _, announced := range []uint8{level.Refunds, level.Highest} {
			if known, missing := Downgrade(c.kind, []byte(c.body), announced); string(known) != c.body || missing != nil {
				t.Errorf("at level %d, %s became %s without %v", announced, c.body, known, missing)
			}
		}
	}
}

func TestAnyEntityMayBeDeleted(t *testing.T) {
	for _, kind := range Kinds() {
		if known, missing := Downgrade(kind, nil, level.Original); known != nil || missing != nil {
			t.Errorf("deleting a %s gives %s without %v", kind, known, missing)
		}
	}
}

func TestDowngradeHoldsBackWeeksAndYears(t *testing.T) {
	for _, c := range []struct {
		kind                 EntityKind
		body, known, missing string
	}{
		{"tier", `{"rules":[{"name":"a","window":"week"},{"window":"month"}]}`, `{"rules":[{"window":"month"}]}`, `[{rules[0].window: "week" 11}]`},
		{"client", `{"overrides":{"a":{"window":"year"},"b":{"limit":1}}}`, `{"overrides":{"b":{"limit":1}}}`, `[{overrides.a.window: "year" 11}]`},
		{"account", `{"overrides":{"a":{"temporary":{"window":"week"}}}}`, `{"overrides":{}}`, `[{overrides.a.temporary.window: "week" 11}]`},
		{
			"domain", `{"descriptors":[{"descriptors":[{"key":"k","rate_limit":{"window":"week"}}],"rate_limit":{"unit":"week"}}]}`,
			`{"descriptors":[{"descriptors":[{"key":"k"}],"rate_limit":{"unit":"week"}}]}`, `[{descriptors[0].descriptors[0].rate_limit.window: "week" 11}]`,
		},
	} {
		known, missing := Downgrade(c.kind, []byte(c.body), level.RaisesForEveryone)
		if string(known) != c.known || fmt.Sprint(missing) != c.missing {
			t.Errorf("%s %s became %s without %v, want %s without %s", c.kind, c.body, known, missing, c.known, c.missing)
		}
		if known, missing := Downgrade(c.kind, []byte(c.body), level.WeeksAndYears); string(known) != c.body || missing != nil {
			t.Errorf("at the level of weeks and years, %s became %s without %v", c.body, known, missing)
		}
	}
}
