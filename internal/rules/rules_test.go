package rules

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// failer is implemented by *testing.T and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// parse is Parse for files that must be valid.
func parse(t failer, file string) *Set {
	t.Helper()
	s, err := Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatalf("%v\nin\n%.2000s", err, file)
	}
	return s
}

// parsef is parse for a file that is formatted as by fmt.Sprintf.
func parsef(t failer, format string, args ...any) *Set {
	t.Helper()
	return parse(t, fmt.Sprintf(format, args...))
}

// parseList returns the Set of a rule file whose list blocked or exempt has the entries.
func parseList(t failer, kind EntityKind, entries ...ListEntry) *Set {
	t.Helper()
	list, err := json.Marshal(entries)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return parsef(t, `{"tiers": {"default": []}, %q: %s}`, kind, list)
}

// The sizes at which package lists changes its ways.
const (
	fewChanges        = 1_000
	maxShortList      = 1_000
	publishedListSize = 100
)

func rowOf(e ListEntry) listtable.Row {
	return listtable.Row{Name: schema.ListEntryName("", e).Name, Until: e.Until, Secret: e.Secret}
}

// hourly returns a token bucket rule as a rule file has it, with any further fields.
func hourly(name string, units int, fields ...string) string {
	return fmt.Sprintf("{name: %s, algorithm: token_bucket, limit: %d, window: 1h, %s}", name, units, strings.Join(fields, ", "))
}
