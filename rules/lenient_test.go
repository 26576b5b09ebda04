package rules

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

func drawScalar(t *rapid.T) string {
	pieces := []string{"a", "1", "0", ".", "...", "_", "e", "x", "a b", "a:b", "/", "a-", "a#", "a?", "a*", "a''", `a\n`, `\u00e9`, "é",
		"=", "+", "a%", "a&", "a!", "true", "null", "~", "a\n      b", "a\n\n      b", "a\n\n  \n      b", "\u00a0"}
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 5).Draw(t, "scalar"), "")
}

// checkSameAsReleased checks that a file that version 0.2.0 accepted has kept its meaning.
func checkSameAsReleased(t failer, text string) {
	t.Helper()
	doc, _ := document.Survey([]byte(text), sectionShapes())
	root := doc.ReadLenient()
	if root == nil {
		return
	}
	released, _ := newFileReader(new(reader)).finishFile(root)
	if released == nil {
		return
	}
	set, err := Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatalf("%q is refused: %v", text, err)
	}
	if got, want := string(set.LimitsJSON()), string(released.LimitsJSON()); got != want {
		t.Fatalf("%q is\n%s, and was\n%s", text, got, want)
	}
}

func TestScalarsMeanWhatTheyDid(t *testing.T) {
	frames := []string{
		"%stiers: {a: []}\n",
		"tiers: {a: []}\nclients:\n  %s: {tier: a}\n",
		"tiers: {a: []}\nclients: {%s: {tier: a}}\n",
		"tiers: {a: []}\nclients: {\"%s\": {tier: a}}\n",
		"tiers: {a: []}\nclients: {'%s': {tier: a}}\n",
		"tiers:\n  a:\n  - unlimited: true\n    name: %s\n",
		"domains:\n  d:\n    descriptors:\n    - key: k\n      value: %s\n",
	}
	rapid.Check(t, func(t *rapid.T) {
		scalar := drawScalar(t) + rapid.SampledFrom([]string{"", "?", ":", " #", "\\ \n      "}).Draw(t, "end")
		for _, frame := range frames {
			checkSameAsReleased(t, fmt.Sprintf(frame, scalar))
		}
	})
}

// These files are not valid YAML, or mean something else there, but version 0.2.0 accepted them.
func TestLenientFiles(t *testing.T) {
	for sloppy, clean := range map[string]string{
		"tiers: {a: [{name:x, unlimited:true}]}":                   "tiers: {a: [{name: x, unlimited: true}]}",
		`{"tiers": {"a": [],},}`:                                   "tiers: {a: []}",
		"domains: {d: {descriptors: [{key: k, metadata: {a:b}}]}}": "domains: {d: {descriptors: [{key: k, metadata: {a: b}}]}}",
		"...tiers: {a: []}":                                        "tiers: {a: []}",
		"clients: {\"a\\ \n  b\": {tier: t}}\ntiers: {t: []}":      "clients: {a b: {tier: t}}\ntiers: {t: []}",
		"<<: {domain: d}":                                          "domain: d",
		"domain: d\rdescriptors: []\r":                             "domain: d",
	} {
		if got, want := parse(t, sloppy).LimitsJSON(), parse(t, clean).LimitsJSON(); string(got) != string(want) {
			t.Errorf("%q is %s, want %s", sloppy, got, want)
		}
	}
}

func TestCommentDoesNotHideLines(t *testing.T) {
	for _, text := range []string{"# limits\rtiers: {a: []}\r", "tiers:\n  a: [] # free\r  b: []\n"} {
		_, err := Parse("rules.yaml", []byte(text))
		if err == nil || !strings.Contains(err.Error(), "this line contains a carriage return") {
			t.Errorf("%q gives the error %v", text, err)
		}
	}
}
