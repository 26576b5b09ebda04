package rules

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/textfile"
)

// outline returns a value without its positions.
func outline(v *value) string {
	var parts []string
	for _, item := range v.items {
		parts = append(parts, outline(item))
	}
	for _, m := range v.members {
		parts = append(parts, fmt.Sprintf("%q: %s", m.key, outline(m.value)))
	}
	switch v.kind {
	case listValue:
		return "[" + strings.Join(parts, ", ") + "]"
	case mappingValue:
		return "{" + strings.Join(parts, ", ") + "}"
	case nullValue, otherValue:
		return fmt.Sprint(v.kind)
	}
	return fmt.Sprintf("%d%q", v.kind, v.text)
}

// checkSameAsLibrary compares our reading of a text with that of version 0.2.0, if both accept it.
func checkSameAsLibrary(t failer, text string) {
	t.Helper()
	doc, _, err := surveyFile([]byte(text))
	if err != nil || doc.json || !utf8.ValidString(text) {
		return
	}
	var ours treeBuilder
	if err := doc.scan(ours.visit); err != nil {
		t.Fatalf("%q passes the survey, but not the second scan: %v", text, err)
	}
	theirs := lenientTree(textfile.UnixLines(text))
	if ours.root != nil && theirs != nil && outline(ours.root) != outline(theirs) {
		t.Fatalf("%q is\n%s, and was\n%s", text, outline(ours.root), outline(theirs))
	}
}

func TestScalarsMeanWhatTheyDid(t *testing.T) {
	pieces := []string{"a", "1", "0", ".", "_", "e", "x", "a b", "a:b", "/", "a-", "a#", "a?", "a*", "a''", `a\n`, `\u00e9`, "é",
		"=", "+", "a%", "a&", "a!", "true", "null", "~", "a\n      b", "a\n\n      b", "\u00a0"}
	frames := []string{"k: %s\n", "%s: v\n", "k:\n  - %s\n", "k: [%s]\n", "k: {a: %s, b: c}\n", "k: \"%s\"\n", "k: '%s'\n"}
	rapid.Check(t, func(t *rapid.T) {
		scalar := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 5).Draw(t, "scalar"), "")
		for _, frame := range frames {
			checkSameAsLibrary(t, fmt.Sprintf(frame, scalar))
		}
	})
}

// These files are not valid YAML, or mean something else there, but version 0.2.0 accepted them.
func TestLenientFiles(t *testing.T) {
	for sloppy, clean := range map[string]string{
		"tiers: {a: [{name:x, unlimited:true}]}":                   "tiers: {a: [{name: x, unlimited: true}]}",
		`{"tiers": {"a": [],},}`:                                   "tiers: {a: []}",
		"domains: {d: {descriptors: [{key: k, metadata: {a:b}}]}}": "domains: {d: {descriptors: [{key: k, metadata: {a: b}}]}}",
		"<<: {domain: d}":                                          "domain: d",
		"domain: d\rdescriptors: []\r":                             "domain: d",
	} {
		if got, want := parse(t, sloppy).LimitsJSON(), parse(t, clean).LimitsJSON(); string(got) != string(want) {
			t.Errorf("%q is %s, want %s", sloppy, got, want)
		}
	}
}
