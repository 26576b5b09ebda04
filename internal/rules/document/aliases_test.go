package document

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var roomySections = map[string]Section{
	"clients":  {Mapping, 100_000, MaxEntityValues},
	"accounts": {Mapping, 100_000, MaxEntityValues},
	"blocked":  {List, 100_000, MaxEntityValues},
}

// spelledTwice is a text with anchors and aliases, and the same text with its aliases written out.
type spelledTwice struct{ short, long string }

// drawValue returns a value in one line. anchors has the written-out values by name.
func drawValue(t *rapid.T, anchors map[string]string, depth int) spelledTwice {
	name := rapid.SampledFrom([]string{"", "a", "b", "c"}).Draw(t, "name")
	if anchors[name] != "" && rapid.Bool().Draw(t, "alias") {
		return spelledTwice{"*" + name, anchors[name]}
	}
	text := rapid.SampledFrom([]string{"1", "x", "'2'", "2099-01-01", "{}"}).Draw(t, "scalar")
	value := spelledTwice{text, text}
	delete(anchors, name)
	if depth > 0 && rapid.Bool().Draw(t, "nested") {
		first := drawValue(t, anchors, depth-1)
		second := drawValue(t, anchors, depth-1)
		const form = "{k: %s, l: [%s]}"
		value = spelledTwice{fmt.Sprintf(form, first.short, second.short), fmt.Sprintf(form, first.long, second.long)}
	}
	if name == "" {
		return value
	}
	if anchors[name] == "" { // an inner anchor of the same name comes later, so it wins
		anchors[name] = value.long
	}
	value.short = "&" + name + " " + value.short
	return value
}

func TestLawAnAliasIsItsValueWrittenOut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		anchors := map[string]string{}
		var file spelledTwice
		for _, start := range []string{"clients:\n  a: ", "  b: ", "  c: ", "  d: ", "other:\n  e: ", "blocked:\n- ", "- ", "- "} {
			value := drawValue(t, anchors, 2)
			file.short += start + value.short + "\n"
			file.long += start + value.long + "\n"
		}
		want, err := readFile(file.long, roomySections, pieceBytes)
		if err != nil {
			t.Fatal(err)
		}
		got, err := readFile(file.short, roomySections, rapid.IntRange(1, 200).Draw(t, "bytes of a piece"))
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s gives %q, %v; want %q", file.short, got, err, want)
		}
	})
}

func TestAnAliasOfASectionHasAllItsEntries(t *testing.T) {
	got, err := readFile("accounts: &all\n  a: [1]\n  b: [2]\n  c: [3]\nclients: *all\n", roomySections, 1)
	entries := []string{"2 a=[1]", "3 b=[2]", "4 c=[3]"}
	want := slices.Concat(entries, entries, []string{"map[accounts:map[] clients:map[]]"})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestAliasesAreBoundedInTheWholeFile(t *testing.T) {
	for name, value := range map[string]string{
		"values": "[" + strings.Repeat("1,", maxShared.Values/100-1) + "]",
		"bytes":  strings.Repeat("x", maxShared.Bytes/100),
	} {
		f := &File{Sections: roomySections, Take: func(string, Member) error { return nil }}
		err := f.readPieces([]byte("blocked:\n- &a "+value+"\n"+strings.Repeat("- *a\n", 200)), 1)
		if err == nil || !strings.HasPrefix(err.Error(), "102:3: has anchors and aliases that stand for more than") {
			t.Errorf("too many %s give %v", name, err)
		}
	}
}
