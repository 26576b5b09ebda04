package schema

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/limit"
)

// passage returns the text of a file in the repository between two marks. The marks may be broken over lines.
func passage(t *testing.T, file, from, to string) string {
	t.Helper()
	data, err := os.ReadFile("../../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	mark := func(text string) string { return strings.ReplaceAll(regexp.QuoteMeta(text), " ", `\s+`) }
	found := regexp.MustCompile(`(?s)` + mark(from) + `(.*?)` + mark(to)).FindSubmatch(data)
	if found == nil {
		t.Fatalf("%s has no passage from %q to %q", file, from, to)
	}
	return string(found[1])
}

func matches(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

func fieldsWhere(has func(ruleField) bool) (names []string) {
	for _, f := range ruleFields {
		if has(f) {
			names = append(names, f.name)
		}
	}
	return names
}

func checkSameFields(t *testing.T, where string, got, want []string) {
	t.Helper()
	got = slices.Sorted(slices.Values(got))
	want = slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		t.Errorf("%s has\n%q\nbut the table has\n%q", where, got, want)
	}
}

func TestTheDocumentsAgreeWithTheTable(t *testing.T) {
	const (
		openAPI, manual = "api/openapi.yaml", "docs/reference/rules.md"
		quoted          = "`(\\w+)`"
	)
	all := append(FieldNames(), windowSeconds)
	inherited := fieldsWhere(func(f ruleField) bool { return f.isInheritedBy(&Rule{}) })
	ofUnlimited := fieldsWhere(func(f ruleField) bool { return f.isInheritedBy(&Rule{Unlimited: true}) })
	concurrency := &Rule{Spec: limit.Spec{Algorithm: limit.Concurrency}}
	dropped := fieldsWhere(func(f ruleField) bool { return f.isInheritedBy(&Rule{}) && !f.isInheritedBy(concurrency) })
	withUnlimited := fieldsWhere(func(f ruleField) bool { return f.withUnlimited && f.name != "unlimited" })
	for _, c := range []struct {
		file, from, to, pattern string
		want                    []string
	}{
		{openAPI, "It inherits", "from that rule", quoted, inherited},
		{openAPI, "An unlimited rule inherits only", ".", quoted, ofUnlimited},
		{openAPI, "rule inherits no", ".", quoted, dropped},
		{manual, "## Fields of a rule", "\n## ", `(?m)^\| ` + quoted, all},
		{manual, "that an unlimited rule accepts are", ".", quoted, withUnlimited},
		{manual, "You can override", ".", quoted, OverridableFields()},
	} {
		checkSameFields(t, c.file+" after "+c.from, matches(c.pattern, passage(t, c.file, c.from, c.to)), c.want)
	}
}

func TestOpenAPIHasTheFieldsOfTheTable(t *testing.T) {
	data, err := os.ReadFile("../../../api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var api struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := yaml.Unmarshal(data, &api); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]string{
		"Rule":     append(FieldNames(), windowSeconds),
		"Override": append(OverridableFields(), "until", TemporaryField),
	} {
		got := slices.Collect(maps.Keys(api.Components.Schemas[name].Properties))
		checkSameFields(t, "the schema "+name, got, want)
	}
}

func jsonNames[T any]() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// A field that is read but not written would be lost on its way to the other nodes.
func TestEveryFieldIsWritten(t *testing.T) {
	checkSameFields(t, "ruleJSON", jsonNames[ruleJSON](), fieldsWhere(func(f ruleField) bool { return f.write == nil }))
	checkSameFields(t, "OverrideJSON", jsonNames[OverrideJSON](), append(OverridableFields(), "until", TemporaryField))
}

// The expected bodies are those of version 0.5.0.
func TestCanonicalJSONKeepsItsBytes(t *testing.T) {
	for rule, want := range map[string]string{
		`{"unlimited":true,"name":"a"}`: `{"name":"a","by":["client"],"unlimited":true}`,
		`{"costs":{"/z":2,"/<a>&\u2028":3},"shadow":true,"retry_jitter":"none","on_missing":"deny","durability":"sync",
		  "on_failure":"deny","block_for":"60m","estimate":2,"delay":false,"burst":4,"window":"60 S","limit":5,
		  "algorithm":"leaky_bucket","priority":3,"by":["ip","route"],"route_pattern":"/a","name":"<a>"}`: `{"name":"<a>",` +
			`"route_pattern":"/a","by":["ip","route"],"priority":3,"algorithm":"leaky_bucket","limit":5,"window":"60s",` +
			`"burst":4,"delay":false,"estimate":2,"block_for":"1h","on_failure":"deny","durability":"sync",` +
			`"on_missing":"deny","retry_jitter":"none","shadow":true,"costs":{"/<a>&\u2028":3,"/z":2}}`,
		`{"scope":"global","count":"requests","window":"day","limit":5,"algorithm":"fixed_window","counter":"c",
		  "always":true,"name":"a"}`: `{"name":"a","by":["client"],"always":true,"counter":"c","algorithm":"fixed_window",` +
			`"limit":5,"window":"day","timezone":"UTC","count":"requests","on_failure":"local","durability":"auto",` +
			`"scope":"global","on_missing":"skip","retry_jitter":"full"}`,
	} {
		got, err := CanonicalBody(freeTier, []byte(`{"rules":[`+rule+`]}`))
		if err != nil || string(got) != `{"rules":[`+want+`]}` {
			t.Errorf("got %s, %v\nwant the rule %s", got, err, want)
		}
	}
}
