package rulefile

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestWarningAboutUnlistedKeys(t *testing.T) {
	const limited = "[{name: a, algorithm: fixed_window, limit: 1, window: 1s}]"
	for _, test := range []struct {
		text string
		want bool
	}{
		{"tiers: {free: " + limited + "}", true},
		{"tiers: {default: [], free: " + limited + "}", true},
		{"tiers: {}\nclients: {acme: {rules: " + limited + "}}", true},
		{"tiers: {default: " + limited + "}", false},
		{"tiers: {default: [{name: all, unlimited: true}], free: " + limited + "}", false},
		{"domain: web", false},
	} {
		set, err := rules.Parse("rules.yaml", []byte(test.text))
		if err != nil {
			t.Fatal(err)
		}
		if got := Warnings(set); slices.Contains(got, unlistedKeysWarning) != test.want {
			t.Errorf("%s: got %q", test.text, got)
		}
	}
}
