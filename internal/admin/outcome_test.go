package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

func TestDescribingAChangeDoesNotCompileTheOldTier(t *testing.T) {
	name := rules.EntityName{Kind: rules.TierEntity, Name: "free"}
	all := []string{`{"name":"monthly","algorithm":"fixed_window","limit":1,"window":"month"}`}
	for i := range 50 {
		all = append(all, fmt.Sprintf(`{"name":"r%d","route_pattern":"/%[1]d","algorithm":"token_bucket","limit":1,"window":"1m"}`, i))
	}
	setOf := func(list []string) *rules.Set {
		return withBody(new(rules.Set), name, []byte(`{"rules":[`+strings.Join(list, ",")+`]}`))
	}
	earlier, set := setOf(all), setOf(all[1:])
	var written rulebook.Written
	written.Was, _ = earlier.Entity(name)
	written.Is, _ = set.Entity(name)
	describe := func(earlier *rules.Set) (warnings []string, allocations float64) {
		allocations = testing.AllocsPerRun(1, func() { _, warnings = consequencesOf(earlier, set, name, written) })
		return warnings, allocations
	}
	got, few := describe(earlier)
	otherWrite := withBody(earlier, rules.EntityName{Kind: rules.TierEntity, Name: "pro"}, written.Was)
	want, many := describe(otherWrite)
	if len(got) != 1 || !slices.Equal(got, want) || few > many*2/3 {
		t.Errorf("got %q after %v allocations, and after a concurrent write %q after %v", got, few, want, many)
	}
}
