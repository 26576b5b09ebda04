package match_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

var editedTier = EntityName{Kind: TierEntity, Name: DefaultTier}

func routeRule(i, limit int) string {
	return fmt.Sprintf(`{"name":"r%d","route_pattern":"GET /api/r%[1]d/{id}","algorithm":"sliding_window","limit":%d,"window":"1h"}`, i, limit)
}

// tierOfRoutes returns a Set whose default tier has a rule for each route, followed by more rules.
func tierOfRoutes(tb rapid.TB, routes int, more ...string) *Set {
	tb.Helper()
	var all [][]byte
	for i := range routes {
		all = append(all, []byte(routeRule(i, 100)))
	}
	for _, rule := range more {
		all = append(all, []byte(rule))
	}
	set, err := new(Set).With(map[EntityName][]byte{
		editedTier:                       schema.JoinTier(all...),
		{Kind: TierEntity, Name: "paid"}: []byte(`{"rules":[{"name":"paid","counter":"r1","algorithm":"sliding_window","limit":9,"window":"1h"}]}`),
	})
	if err != nil {
		tb.Fatal(err)
	}
	return set
}

// putRule changes a rule of the default tier as the admin API does.
func putRule(set *Set, rule string) (*Set, error) {
	current, _ := set.Entity(editedTier)
	return WithTierChange(set, DefaultTier, []byte(rule), current)
}

func drawRuleChange(t *rapid.T) string {
	oneOf := func(label string, choices ...string) string { return rapid.SampledFrom(choices).Draw(t, label) }
	return fmt.Sprintf(`{%s,"algorithm":%q,"limit":%s,"window":%q%s}`,
		oneOf("rule", `"name":"r0","route_pattern":"GET /api/r0/{id}"`, `"name":"r1","route_pattern":"GET /api/r1/{id}"`,
			`"route_pattern":"GET /api/r1/{id}"`, `"name":"a","route_pattern":"/a","counter":"ab"`, `"route_pattern":"/a"`,
			`"name":"r0","route_pattern":"GET /api/r1/{other}"`, `"name":"new"`),
		oneOf("algorithm", "sliding_window", "sliding_window", "sliding_window", "sliding_window_counter"),
		oneOf("limit", "200", "7", "100", "0", "-1"),
		oneOf("window", "1h", "1h", "2h", "1m"),
		oneOf("more", "", "", "", `,"on_failure":"deny"`, `,"block_for":"1h"`, `,"shadow":true`, `,"costs":{"name":50}`))
}

func TestChangingARuleEqualsReadingTheWholeTier(t *testing.T) {
	set := tierOfRoutes(t, 2,
		`{"name":"a","route_pattern":"/a","counter":"ab","algorithm":"sliding_window","limit":50,"window":"1h"}`,
		`{"name":"b","route_pattern":"/b","counter":"ab","algorithm":"sliding_window","limit":50,"window":"1h"}`)
	current, _ := set.Entity(editedTier)
	withoutTier, _ := set.WithLenient(map[EntityName][]byte{editedTier: nil})
	compiledParts := func(s *Set) []any {
		e := s.Compiled(editedTier)
		return []any{e.Key, e.Limits, e.Origin, s.Indexes().SharedRules}
	}
	rapid.Check(t, func(t *rapid.T) {
		rule := drawRuleChange(t)
		got, err := putRule(set, rule)
		body, wantErr := ParseTierBody(DefaultTier, []byte(rule), current)
		if !reflect.DeepEqual(err, wantErr) {
			t.Fatalf("the error is %v, want %v", err, wantErr)
		}
		if err != nil {
			return
		}
		want, _ := withoutTier.WithLenient(map[EntityName][]byte{editedTier: body})
		if !reflect.DeepEqual(compiledParts(got), compiledParts(want)) {
			t.Fatalf("the tier is compiled differently: %s", body)
		}
		changes := diff.Entity(editedTier, set, got)
		if !slices.Equal(changes, diff.Bodies(editedTier, current, body)) {
			t.Fatalf("the changes are %v", changes)
		}
	})
}

func TestChangingALimitReadsNoOtherRule(t *testing.T) {
	allocations := func(routes int) float64 {
		set := tierOfRoutes(t, routes)
		return testing.AllocsPerRun(1, func() {
			changed, _ := putRule(set, routeRule(0, 200))
			diff.Entity(editedTier, set, changed)
		})
	}
	const few, many = 10, 210
	if perRule := (allocations(many) - allocations(few)) / (many - few); perRule > 2 {
		t.Errorf("a change takes %.1f allocations for each other rule", perRule)
	}
}

func BenchmarkChangeOneRule(b *testing.B) {
	set := tierOfRoutes(b, 1000)
	for b.Loop() {
		if _, err := putRule(set, routeRule(500, 200)); err != nil {
			b.Fatal(err)
		}
	}
}
