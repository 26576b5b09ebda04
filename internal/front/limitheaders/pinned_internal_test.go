package limitheaders

import "testing"

func TestCanonicalFieldOfKnowsEveryHeader(t *testing.T) {
	for i, name := range names {
		if got := canonicalFieldOf(name); got != i {
			t.Errorf("%s has the index %d, want %d", name, got, i)
		}
	}
}
