package match_test

import (
	"maps"
	"testing"
)

func TestCountedAttributes(t *testing.T) {
	set := parsef(t, "{tiers: {default: [%s, %s], pro: [%s]}, clients: {acme: {tier: pro, rules: [%s]}}}",
		hourly("all", 1), hourly("per-org", 1, "by: [attribute org]"),
		hourly("both", 1, "by: [attribute org, attribute host]"),
		hourly("own", 1, "by: [client, attribute team]"))
	want := map[string]string{"org": "both", "host": "both", "team": "own"}
	if got := set.CountedAttributes(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := new(Set).CountedAttributes(); len(got) != 0 {
		t.Errorf("without rules: got %v", got)
	}
}
