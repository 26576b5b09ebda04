package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	nodelevel "github.com/ringlimit/ringlimit/internal/level"
)

// A field without a level would be stored while the previous release is a member, and that release would drop
// the field's whole tier or client.
func TestEveryRuleFieldHasALevel(t *testing.T) {
	if fields := slices.Sorted(slices.Values(fieldNames())); !slices.Equal(fields, nodelevel.RuleFields()) {
		t.Errorf("a rule has the fields\n%q\nbut package level has\n%q", fields, nodelevel.RuleFields())
	}
}

func TestEveryEntityFieldHasALevel(t *testing.T) {
	var fields []string
	for _, file := range []string{"clients: {a: {tier: t, nonsense: 1}}", "blocked: [{ip: 192.0.2.1, nonsense: 1}]"} {
		_, err := Parse("rules.yaml", []byte(file))
		_, rest, _ := strings.Cut(fmt.Sprint(err), "expected one of: ")
		expected, _, _ := strings.Cut(rest, "\n")
		fields = append(fields, strings.Split(expected, ", ")...)
	}
	slices.Sort(fields)
	fields = slices.Compact(fields)
	if !slices.Equal(fields, nodelevel.EntityFields()) {
		t.Errorf("clients and list entries have the fields\n%q\nbut package level has\n%q", fields, nodelevel.EntityFields())
	}
}

func TestEveryKindOfEntityHasALevel(t *testing.T) {
	var kinds []string
	for _, kind := range entityKinds {
		kinds = append(kinds, string(kind))
	}
	slices.Sort(kinds)
	if !slices.Equal(kinds, nodelevel.Kinds()) {
		t.Errorf("the kinds are %q, but package level has %q", kinds, nodelevel.Kinds())
	}
}
