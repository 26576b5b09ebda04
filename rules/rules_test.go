package rules

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	internal "github.com/ringlimit/ringlimit/internal/rules"
)

func TestParseKeepsTheTextOfItsError(t *testing.T) {
	file := []byte("blocked:\n" + strings.Repeat("  - {ip: nowhere}\n", 25))
	_, want := internal.Parse("rules.yaml", file)
	set, err := Parse("rules.yaml", file)
	bad, ok := errors.AsType[*Error](err)
	if set != nil || !ok || bad.More != 5 || err.Error() != want.Error() {
		t.Errorf("got %v, want %v", err, want)
	}
}

// A node converts the number.
func TestNamesMeanTheSameToANode(t *testing.T) {
	for names, want := range map[Names]internal.Names{
		PlainNames: internal.PlainNames, BothNames: internal.BothNames, HashedNames: internal.HashedNames,
	} {
		if got := internal.Names(names); got != want {
			t.Errorf("%v arrives as %v", want, got)
		}
	}
}

func TestSetHasNothingToExport(t *testing.T) {
	for field := range reflect.TypeFor[Set]().Fields() {
		if field.IsExported() || field.Anonymous {
			t.Errorf("programs can use Set.%s", field.Name)
		}
	}
}
