package match_test

import (
	"slices"
	"testing"
)

func TestRulesThatKnowClientsOnlyByAddress(t *testing.T) {
	for by, want := range map[string]bool{
		"[ip]":                 true,
		"[route, ip]":          true,
		"[client]":             false,
		"[client, ip]":         false,
		"[account, ip]":        false,
		"[route]":              false,
		"[ip, attribute user]": false,
	} {
		set := parse(t, tierOf("by: "+by))
		rule := slices.Collect(set.Rules())[0]
		changed, err := rule.WithSpec(rule.Spec)
		if err != nil {
			t.Fatal(err)
		}
		if rule.PerAddress != want || changed.PerAddress != want {
			t.Errorf("by %s: PerAddress is %v, and %v with an override; want %v", by, rule.PerAddress, changed.PerAddress, want)
		}
	}
}
