package match_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// spellings lists ways to write a field that mean the same as the first one.
var spellings = []struct {
	field string
	ways  []string
}{
	{"name", []string{`"7"`, `7`, `'7'`}},
	{"by", []string{`[client]`, ``, `~`, `""`, `client`, `[Client]`, `CLIENT`, `["client "]`}},
	{"algorithm", []string{`leaky_bucket`, `Leaky_Bucket`, `LEAKY_BUCKET`, `leaky-bucket`, `"leaky bucket"`, `" leaky_bucket"`}},
	{"limit", []string{`1000`, `"1000"`, `1_000`, `1000.0`, `1e3`, `1e+03`, `"1E3"`, `' 1000 '`, `+1000`, `1000.00`}},
	{"window", []string{`60s`, `60S`, `"60 s"`, `" 60s"`}},
	{"burst", []string{`0`, ``, `null`, `""`, `" "`, `0.0`, `"0"`}},
	{"delay", []string{`true`, ``, `True`, `"true"`, `yes`, `ON`, `""`}},
	{"on_failure", []string{`local`, `LOCAL`, `Local`, `"local"`, ``, `''`}},
	{"durability", []string{`auto`, `AUTO`, ``}},
	{"on_missing", []string{`skip`, `Skip`, ``}},
	{"retry_jitter", []string{`full`, `FULL`, ``}},
	{"priority", []string{`0`, ``, `"0"`, `-0`}},
	{"unlimited", []string{`false`, `"False"`, `no`, `off`, ``}},
	{"shadow", []string{`false`, `FALSE`, ``}},
	{"route_pattern", []string{``, `null`}},
	{"timezone", []string{``, `~`, `""`}},
}

// A rule has one canonical body, however it is spelled, because nodes compare bodies byte by byte.
func TestLawSpelling(t *testing.T) {
	file := func(way func(i, ways int) int) string {
		text := "tiers:\n  default:\n  -"
		for i, s := range spellings {
			text += fmt.Sprintf(" %s: %s\n   ", s.field, s.ways[way(i, len(s.ways))])
		}
		return strings.TrimRight(text, " ")
	}
	want := parse(t, file(func(int, int) int { return 0 }))
	rapid.Check(t, func(t *rapid.T) {
		text := file(func(i, ways int) int { return rapid.IntRange(0, ways-1).Draw(t, spellings[i].field) })
		if got := parse(t, text); string(got.LimitsJSON()) != string(want.LimitsJSON()) {
			t.Fatalf("%s\nis read as\n%s\nwant\n%s", text, got.LimitsJSON(), want.LimitsJSON())
		}
	})
}

// A value that may mean two things is refused, and the problem has its place.
func TestAmbiguousValues(t *testing.T) {
	for _, tt := range []struct{ field, value, problem string }{
		{"limit", `1.000`, "whole number"}, {"limit", `"1,000"`, "whole number"}, {"limit", `010`, "whole number"},
		{"limit", `"010"`, "whole number"}, {"limit", `0x10`, "whole number"}, {"limit", `1.5`, "whole number"},
		{"limit", `10k`, "whole number"}, {"limit", `1e99`, "whole number"}, {"limit", `1e-3`, "whole number"},
		{"limit", `.inf`, "whole number"}, {"limit", `""`, "whole number"}, {"limit", ``, "is empty; a minimal rule is"},
		{"window", `5M`, "must be a duration"}, {"window", `60`, "lacks a unit"}, {"window", `1y`, "must be a duration"},
		{"shadow", `1`, "true or false"}, {"shadow", `maybe`, "true or false"},
		{"on_failure", `open`, "use local, allow or deny"},
	} {
		fields := map[string]string{"name": "a", "algorithm": "fixed_window", "limit": "1", "window": "1s"}
		fields[tt.field] = tt.value
		text := "tiers:\n  default:\n  - name: a\n"
		line := 0
		for _, f := range []string{"algorithm", "limit", "window", "shadow", "on_failure"} {
			if value, ok := fields[f]; ok {
				text += "    " + f + ": " + value + "\n"
				if f == tt.field {
					line = strings.Count(text, "\n")
				}
			}
		}
		_, err := Parse("rules.yaml", []byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("rules.yaml:%d:", line)) || !strings.Contains(err.Error(), "default[0]."+tt.field) || !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%s: %s gives %v, want %q", tt.field, tt.value, err, tt.problem)
		}
	}
}

// A file means the same however an editor saves it, in YAML and in JSON.
func TestSavedFiles(t *testing.T) {
	utf16 := func(text string) (data string) {
		for _, c := range []byte(text) {
			data += string([]byte{c, 0})
		}
		return "\xff\xfe" + data
	}
	yaml := "tiers:\n  default:\n    - {name: a, algorithm: token_bucket, limit: 1, window: 1s}\n"
	json := `{"tiers":{"default":[{"name":"a","algorithm":"token_bucket","limit":1,"window":"1s"}]}}`
	want := string(parse(t, yaml).LimitsJSON())
	for _, text := range []string{yaml, json, "\ufeff" + yaml, "\ufeff" + json, utf16(yaml), utf16(json), strings.ReplaceAll(yaml, "\n", "\r\n"), utf16(strings.ReplaceAll(yaml, "\n", "\r\n"))} {
		if got := string(parse(t, text).LimitsJSON()); got != want {
			t.Errorf("%q is %s, want %s", text, got, want)
		}
	}
	if _, err := Parse("rules.yaml", []byte(utf16(yaml)[2:])); err == nil || err.Error() != "rules.yaml:1:1: is UTF-16 without a byte-order mark, or is not text; save it as UTF-8" {
		t.Errorf("without its mark: %v", err)
	}
}

// A client's tier that a template left empty counts as left out.
func TestEmptyTierOfAClient(t *testing.T) {
	for _, tier := range []string{``, `""`, `~`} {
		s := parse(t, "tiers: {default: []}\nclients: {k: {tier: "+tier+", rules: [{name: own, algorithm: fixed_window, limit: 1, window: 1s}]}}")
		if got := ruleName(match(t, s, limit.Request{Key: "k"})); got != "/own" {
			t.Errorf("tier: %s gives the limit %q", tier, got)
		}
	}
	if _, err := Parse("rules.yaml", []byte("tiers: {default: []}\nclients: {k: {tier: ''}}")); err == nil || !strings.Contains(err.Error(), "clients.k: is empty; give the client") {
		t.Errorf("an entry that is empty: %v", err)
	}
}
