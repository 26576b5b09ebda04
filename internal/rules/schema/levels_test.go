package schema

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// releasedFields are the fields of rules, clients and list entries that the previous release knows.
var releasedFields = strings.Fields(`
	name route_pattern by counter algorithm limit window timezone starts burst delay count costs estimate block_for
	on_failure durability scope on_missing retry_jitter priority always unlimited shadow
	tier rules secret overrides billing_day account ip client route until reason`)

// A new field without a level would be stored while the previous release is a member, and that release would drop
// the field's whole tier or client.
func TestEveryNewFieldHasALevel(t *testing.T) {
	for _, file := range []string{
		"tiers: {t: [{name: a, limit: 1, window: 1s, nonsense: 1}]}",
		"clients: {a: {tier: t, nonsense: 1}}",
		"blocked: [{ip: 192.0.2.1, nonsense: 1}]",
	} {
		err := ReadFile("rules.yaml", []byte(file), newCollector())
		_, rest, _ := strings.Cut(fmt.Sprint(err), "expected one of: ")
		expected, _, _ := strings.Cut(rest, "\n")
		for field := range strings.SplitSeq(expected, ", ") {
			_, isNew := NewFields[field]
			if isNew == slices.Contains(releasedFields, field) {
				t.Errorf("the field %q must be either in NewFields or in releasedFields", field)
			}
		}
	}
}
