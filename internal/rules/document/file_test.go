package document

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

var testSections = map[string]Section{
	"clients": {Kind: Mapping, MaxEntries: 3, MaxValues: 20},
	"blocked": {Kind: List, MaxEntries: 3, MaxValues: 20},
}

// readFile returns the entries of a file with their lines, followed by the rest of its tree.
func readFile(text string, sections map[string]Section, minBytes int) (taken []string, err error) {
	f := &File{Sections: sections, Warn: func(Position, string) {}}
	f.Take = func(_ string, entry Member) error {
		taken = append(taken, fmt.Sprintf("%d %s=%v", entry.At.Line, entry.Key, entry.Value.Plain()))
		return nil
	}
	if meant, mistake := CheckJSON([]byte(text)); meant && mistake == nil {
		err = f.ReadJSON([]byte(text))
	} else {
		err = f.readPieces([]byte(text), minBytes)
	}
	if f.Root != nil {
		taken = append(taken, fmt.Sprint(f.Root.Plain()))
	}
	return taken, err
}

func TestTakenEntriesAreLeftOutOfTheTree(t *testing.T) {
	const json = `{"clients": {"a": [1],` + "\n" + `"b": true}, "blocked":` + "\n" + `["x"], "other": {"k": "v"}}`
	want := []string{"1 a=[1]", "2 b=true", "3 =x", "map[blocked:[] clients:map[] other:map[k:v]]"}
	for _, text := range []string{json, `{"etag": "1", "body": ` + json + "}", "clients: {a: [1],\n  b: true}\nblocked: [x]\nother:\n  k: v\n"} {
		if got, err := readFile(text, testSections, pieceBytes); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestLargeSectionInBracketsBelowItsKey(t *testing.T) {
	comment := "# " + strings.Repeat("c", 64<<10)
	got, err := readFile("blocked:\n  [a,\n   b, "+comment+"\n  ]\n", testSections, pieceBytes)
	if want := []string{"2 =a", "3 =b", "map[blocked:[]]"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestUnicodeSeparatorsDoNotEndALine(t *testing.T) {
	for _, separator := range []string{"\u0085", "\u2028", "\u2029"} {
		text := strings.ReplaceAll("blocked:\n- a # not@- b\n# pasted@text\n- \"c@ d\"\n- e\n", "@", separator)
		want := []string{"2 =a", "4 =c" + separator + " d", "5 =e", "map[blocked:[]]"}
		for _, minBytes := range []int{1, pieceBytes} {
			if got, err := readFile(text, testSections, minBytes); err != nil || !slices.Equal(got, want) {
				t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
			}
		}
	}
}

func TestIndentedFileIsCut(t *testing.T) {
	text := []byte("# c\n%YAML 1.2\n---\n\n  clients:\n    a: 1\n    b: 2\n  blocked:\n  - c\n  - d\n")
	rest, count := newPieces(text, testSections), 0
	for ; len(rest.text) > 0; count++ {
		if _, err := rest.next(1); err != nil {
			t.Fatal(err)
		}
	}
	if count != 3 {
		t.Errorf("the file has %d pieces, want 3", count)
	}
}

func TestFileRefusals(t *testing.T) {
	for text, want := range map[string]string{
		"clients: {a: 1, b: 2, c: 3, d: 4}":                               "1:29 clients.d is one too many",
		"blocked: [a, b, c, d]":                                           "1:20 blocked has more than 3 entries",
		`{"blocked": [1, 2, 3, 4]}`:                                       "1:23 blocked has more than 3 entries",
		"clients: {a: [" + strings.Repeat("1,", 20) + "]}":                "1:11 clients has more than 20 keys and values",
		"clients:\n  a: {b: c,\n" + strings.Repeat("  d: {b: c},\n", 10):  "2:6  is not YAML: this { is not closed",
		"clients:\n  a: &a [1, 2, 3, 4, 5, 6]\n  b: 1\n  c: [*a, *a, *a]": "4:3 clients has more than 20 keys and values",
		"clients:\n  a: &a [1]\n  b: 1\n  *a : 2":                         "4:3  has a complex key",
		"clients:\n  a: &a [1]\n  b: 1\n  c: [*a\n":                       "4:6  is not YAML: this [ is not closed",
		"clients:\n  a: 1\n  b: &b [*b]":                                  "3:10  is nested more than 32 levels deep",
		"&a\nclients:\n  a: 1\n  b: 2\n  c: *a":                           "5:6  is nested more than 32 levels deep",
		"clients: [":                                                      "1:10  is not YAML",
		"clients: *a":                                                     "1:10  is not YAML: unknown anchor",
		`{"etag": "1", "other": 1}`:                                       "1:15 other is not expected here",
	} {
		_, err := readFile(text, testSections, 1)
		if err == nil {
			t.Fatalf("%s is accepted", text)
		}
		e := AsError(err)
		if got := fmt.Sprintf("%d:%d %s %s", e.At.Line, e.At.Column, e.Field, e.Text); !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %q, want %q", text, got, want)
		}
	}
}

func TestDomainFilesAreRecognized(t *testing.T) {
	for _, text := range []string{"domain: edge", `{"descriptors": []}`, "usual: &a {}\ndomain: edge"} {
		if _, err := readFile(text, testSections, 1); !errors.Is(err, ErrDomainFile) {
			t.Errorf("%s gives %v", text, err)
		}
	}
}

func checkCutsChangeNothing(t interface{ Fatalf(string, ...any) }, text string) {
	sections := map[string]Section{"clients": {Mapping, 1000, 1000}, "blocked": {List, 1000, 1000}}
	want, wantErr := readFile(text, sections, len(text)+1)
	got, err := readFile(text, sections, 1)
	if (err == nil) != (wantErr == nil) || err == nil && !slices.Equal(got, want) {
		t.Fatalf("%q in pieces is\n%q, %v; as a whole it is\n%q, %v", text, got, err, want, wantErr)
	}
}

var sampleLines = []string{
	"clients:", "blocked:", "other:", "clients: {", "blocked: [", "", "# c", "  # c", "---", "...",
	"  a: 1", "  b:", "  - c", "- d", "-", "    e: 2", "  ? f", "  : g", "  h: |+", "    i", "- |", "  j: \"k", "  l\"",
	"  m: [", "  n,", "  ]", "  o: {p:[q]},", "  }", " r: 3", "  {s: 4}", "- t: 5", "  -u: 6", "  v: 7\r", "  w: 'é",
	"  x: &a [8]", "  y: &a", "  z: *a", "  A: &b {B: *a}", "  &b C: 9", "  *b : 10", "- &a D", "- &b {E: [*a]}", "- *a", "- *b",
	"blocked: &a", "clients: &b", "blocked: *a", "clients: *b", "other: *a", "other: &a [F]",
}

func TestLawCutsChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.SampledFrom([]string{"clients:\n", "clients:\n  a: 1\n", "blocked:\n- a\n", "%YAML 1.2\n---\nblocked:\n- &a a\n", "clients: &b\n  a: &a 1\n"}).Draw(t, "start")
		for range 12 { // most lines would make the text invalid, so they are tried and dropped
			line := rapid.SampledFrom(sampleLines).Draw(t, "line") + "\n"
			if rapid.Bool().Draw(t, "two lines") {
				line += rapid.SampledFrom(sampleLines).Draw(t, "line") + "\n"
			}
			checkCutsChangeNothing(t, text+line)
			checkCutsChangeNothing(t, "  "+strings.ReplaceAll(text, "\n", "\n  ")+line)
			checkCutsChangeNothing(t, "  "+strings.ReplaceAll(text+line, "\n", "\n  "))
			if _, err := ParseYAML([]byte(text+line), maxPiece, ignoreWarning); err == nil {
				text += line
			}
		}
	})
}

func FuzzCuts(f *testing.F) {
	f.Add("clients:\n  a: \"b\n  c: d\"\n  e:\n  - f\nblocked:\n- {g:[h]}\n- i\n")
	f.Add(`{"clients": {"a": [1, "b\n", {"c": null}]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		if utf8.ValidString(text) {
			checkCutsChangeNothing(t, text)
		}
	})
}

func TestSourceFindsEveryLine(t *testing.T) {
	var lines []string
	for i := range 300 {
		lines = append(lines, strings.Repeat("x", i%50))
	}
	s := Source{Text: []byte(strings.Join(lines, "\n"))}
	for i, want := range lines {
		got, ok := s.Line(i+1, 40)
		if ok != (len(want) <= 40) || ok && got != want {
			t.Errorf("line %d is %q, %t; want %q", i+1, got, ok, want)
		}
	}
	if got, ok := s.Line(len(lines)+1, 40); ok {
		t.Errorf("the line after the last is %q", got)
	}
}
