package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

var testSize = Size{Values: 1000, Bytes: 10_000, Depth: 20}

func TestRefusals(t *testing.T) {
	aliases := "l0: &l0 [a]\n"
	for i := range 9 {
		aliases += fmt.Sprintf("l%d: &l%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*l%d,", i), 9))
	}
	for text, want := range map[string]string{
		aliases:                                "too large once its aliases are expanded",
		"// c\n{\"a\": 1}":                     "11:1: is not YAML: a comment starts with #",
		"a: &a [*a]":                           "11:8: is nested more than 20 levels deep",
		"[" + strings.Repeat("1,", 1000) + "]": "11:1: has more than 1000 keys and values",
		"é: ü\r\nb: [é,\r\n":                   "12:4: is not YAML: this [ is not closed",
		"a: \"b\nc: \"d\"\n":                   "11:4: is not YAML: this quote is not closed",
		"é: ü\r\nb:\r\n\tc: d":                 "13:1: is not YAML: this line is indented with a tab",
	} {
		if _, err := LoadPart([]byte(text), 10, NewAnchors(), testSize); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q gives %v, want %s", text, err, want)
		}
	}
}

func TestSurrogatePairsAreReadAsInJSON(t *testing.T) {
	for text, want := range map[string]string{
		`é: "a\ud83d\ude00b\uD840\uDC0B"`: "a\U0001F600b\U0002000B",
		`é: '\ud83d\ude00'`:               `\ud83d\ude00`,
		`é: "\\ud83d\\ude00"`:             `\ud83d\ude00`,
	} {
		doc, err := Load([]byte(text), testSize)
		if err != nil {
			t.Fatalf("%s gives %v", text, err)
		}
		if got := doc.Root.Content[1].Value; got != want {
			t.Errorf("%s gives %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{`a: "\ud83d"`, `a: "\ude00\ud83d"`, `a: "\ud83d\u0041"`} {
		if _, err := Load([]byte(text), testSize); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func expandedValues(n *yaml.Node) int {
	if n.Kind == yaml.AliasNode {
		return expandedValues(n.Alias)
	}
	values := 1
	for _, child := range n.Content {
		values += expandedValues(child)
	}
	return values
}

// FuzzLoad checks that errors have a place, that sizes are right, and that the text is not changed.
func FuzzLoad(f *testing.F) {
	for _, text := range []string{"a: &x [b, {c:d}]\ne: *x\n", `{a:[b],c:"{d}"}# e`, "a: \"b\nc: \"d\"", "a\n---\n[", "a:\u00a0b\nc: d"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) {
			return
		}
		data := []byte(text)
		doc, err := Load(data, testSize)
		found, placed := errors.AsType[*Error](err)
		switch {
		case !bytes.Equal(data, []byte(text)):
			t.Fatal("the text was changed")
		case err != nil && (!placed || found.At.Line < 1 || found.At.Column < 1):
			t.Fatalf("the error %v has no place", err)
		case doc.Root != nil && doc.Size.Values != expandedValues(doc.Root):
			t.Fatalf("the size is %d, want %d", doc.Size.Values, expandedValues(doc.Root))
		case doc.Root != nil:
			SplitTightPairs(doc.Root)
		}
	})
}
