package rules

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func TestEveryKindOfEntityHasALevel(t *testing.T) {
	if kinds := slices.Sorted(slices.Values(entityKinds)); !slices.Equal(kinds, schema.Kinds()) {
		t.Errorf("the kinds are %q, but these have a level: %q", kinds, schema.Kinds())
	}
}
