package rules

import (
	"maps"
	"testing"
)

func TestCountedAttributes(t *testing.T) {
	set := MustNew(
		Tier("default", PerHour("all", 1), PerHour("per-org", 1).CountBy("attribute org")),
		Tier("pro", PerHour("both", 1).CountBy("attribute org", "attribute host")),
		Client("acme", "pro", PerHour("own", 1).CountBy("client", "attribute team")))
	want := map[string]string{"org": "both", "host": "both", "team": "own"}
	if got := set.CountedAttributes(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := new(Set).CountedAttributes(); len(got) != 0 {
		t.Errorf("without rules: got %v", got)
	}
}
