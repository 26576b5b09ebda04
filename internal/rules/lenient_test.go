package rules

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func drawScalar(t *rapid.T) string {
	pieces := []string{"a", "1", "0", ".", "...", "_", "e", "x", "a b", "a:b", "/", "a-", "a#", "a?", "a*", "a''", `a\n`, `\u00e9`, "é",
		"=", "+", "a%", "a&", "a!", "true", "null", "~", "a\n      b", "a\n\n      b", "a\n\n  \n      b", "\u00a0"}
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 5).Draw(t, "scalar"), "")
}

// readAsReleased returns the rules of a small file as all releases up to 0.3.0 read them, or nil.
func readAsReleased(text string) *Set {
	root := document.LenientTree(text)
	if root == nil {
		return nil
	}
	b := newSetBuilder()
	if schema.ReadTree(root, b) != nil {
		return nil
	}
	return b.set
}

// checkSameRules checks that a file has the rules of want, and returns its own.
func checkSameRules(t failer, text string, want *Set) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatalf("%.300q is refused: %v", text, err)
	}
	if got, want := string(set.LimitsJSON()), string(want.LimitsJSON()); got != want {
		t.Fatalf("%.300q is\n%.500s, want\n%.500s", text, got, want)
	}
	return set
}

// scannerOnly is an empty section that the lenient reader cannot read, just as it cannot read a large file.
const scannerOnly = "? exempt\n: []\n"

const fragile = "may stop working"

// checkSameAsReleased checks that a file that the releases accepted has kept its meaning. Unless a warning says
// otherwise, it must also keep that meaning without the lenient reader.
func checkSameAsReleased(t failer, text string) {
	t.Helper()
	released := readAsReleased(text)
	if released == nil {
		return
	}
	set := checkSameRules(t, "# a\ttab\n"+text, released)
	if !strings.Contains(fmt.Sprint(set.Warnings()), fragile) {
		checkSameRules(t, text+scannerOnly, released)
	}
}

func TestLawEntriesMeanTheSameInEveryFile(t *testing.T) {
	key := rapid.SampledFrom([]string{"a", "a b", "1", `"q"`, "http://h", "%k"})
	colon := rapid.SampledFrom([]string{":", ": ", " :", " : "})
	value := rapid.SampledFrom([]string{"b", "5", "-5", "true", "b:c", "b: c", "b:", `"x, {y}"`, "'z'", "/p", "%v", "",
		"[b:c, d]", "{b:c}", "{b:#c\n          d}", "\"b\\ \n        c\""})
	rapid.Check(t, func(t *rapid.T) {
		pair := key.Draw(t, "key") + colon.Draw(t, "colon") + value.Draw(t, "value")
		text := "domains:\n  d:\n    descriptors:\n    - key: k\n      metadata: {" + pair + ", z:1}\n"
		released := readAsReleased(text)
		if released == nil {
			return
		}
		for _, other := range []string{"", "# a\ttab\n", "blocked: [] # |\n", scannerOnly} {
			checkSameRules(t, text+other, released)
		}
	})
}

func TestMissingSpacesInLargeFile(t *testing.T) {
	const head = "domains: {d: {descriptors: [{key: k, metadata: {a:b}}]}}\ntiers: {t: []}\nclients:\n"
	text := string(repeated(head, 1001, "  c%d: {tier:t}\n", ""))
	clean := parse(t, strings.ReplaceAll(text, ":", ": "))
	warnings := checkSameRules(t, text, clean).SyntaxWarnings()
	if len(warnings) != 10 || !strings.Contains(warnings[9], "are not shown") {
		t.Errorf("warnings %q", warnings)
	}
}

func TestStandardColonsNeedNoWarning(t *testing.T) {
	for text, want := range map[string]string{
		"clients: {user:42: {tier: t}}":                                    `"user:42"`,
		"clients: {2001:db8::1: {tier: t}}":                                `"2001:db8::1"`,
		"blocked: [{client: a:b}]":                                         `"a:b"`,
		"regions: {eu: {connect: [eu:1]}, us: {connect: [us:2]}}":          `"eu:1"`,
		"domains: {d: {descriptors: [{key: k, metadata: {color:#fff}}]}}":  `"color:#fff"`,
		"domains: {d: {descriptors: [{key: k, metadata: {a:b: '/{c}'}}]}}": `"a:b":"/{c}"`,
	} {
		for _, other := range []string{"", scannerOnly} {
			set := parse(t, other+"tiers: {t: []}\n"+text)
			if got := string(set.LimitsJSON()); !strings.Contains(got, want) || len(set.SyntaxWarnings()) > 0 {
				t.Errorf("%q is %s, with the warnings %q", other+text, got, set.SyntaxWarnings())
			}
		}
	}
}

func TestSyntaxWarningsNameTheLineAndTheFix(t *testing.T) {
	for _, tt := range []struct{ entry, place, fix string }{
		{"- {client:sk_live, secret:true}", ":2:10: ", "add a space after it"},
		{"- {client: sk_live: b}", ":2:19: ", "put the value in quotes"},
		{" - client: %sk_live", ":2:12: ", "put it in quotes"},
		{"- client: sk_live\n    - b # c", ":2:11: ", "write it on one line"},
		{"- client:\n  sk_live\t# a\ttab |", ":3:3: ", "write key: value"},
		{"-\nclient: sk_live", ":3:", "check the indentation"},
	} {
		set := parse(t, "blocked:\n"+tt.entry+"\n")
		warnings := set.IgnoringPathCase().Warnings()
		got := fmt.Sprint(warnings)
		if len(warnings) != 1 || !strings.Contains(got, tt.place) || !strings.Contains(got, tt.fix) || strings.Contains(got, "sk_live") {
			t.Errorf("%q has the warnings %q", tt.entry, warnings)
		}
	}
}

func TestLongKeysAndBlockScalars(t *testing.T) {
	const text = "tiers: {t: []}\nclients:\n  ? c\n  : tier: |-\n      t\nblocked:\n- route: >-\n    POST\n    /a\n"
	want := parse(t, "tiers: {t: []}\nclients: {c: {tier: t}}\nblocked: [{route: POST /a}]")
	if warnings := checkSameRules(t, text, want).SyntaxWarnings(); len(warnings) > 0 {
		t.Errorf("warnings %q", warnings)
	}
}

func TestScalarsMeanWhatTheyDid(t *testing.T) {
	longtest.Checks(t, 20)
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

func TestFileThatIsValidOnlyAsStandardYAML(t *testing.T) {
	const text = "domains: {d: {descriptors: [{key: k, metadata: {%s: 1, %s: 2}}]}}\n"
	quoted := readAsReleased(fmt.Sprintf(text, `"urn:a"`, `"urn:b"`))
	plain := fmt.Sprintf(text, "urn:a", "urn:b")
	checkSameRules(t, plain, quoted)
	checkSameRules(t, plain+scannerOnly, quoted)
}

func TestFinalLineBreakOfAKeyGetsAWarning(t *testing.T) {
	for header, want := range map[string]bool{"|": true, ">": true, "|+": true, "|-": false, ">-": false} {
		set, err := Parse("rules.yaml", []byte("tiers: {t: []}\nblocked:\n- client: "+header+"\n    bob\n"))
		if err != nil {
			t.Fatal(err)
		}
		warnings := fmt.Sprint(set.SyntaxWarnings())
		if strings.Contains(warnings, "ends with a line break") != want {
			t.Errorf("with %s, the warnings are %s", header, warnings)
		}
	}
}
