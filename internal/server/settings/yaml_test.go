package settings

import (
	"strings"
	"testing"
)

func TestSettingsSyntaxAndShape(t *testing.T) {
	for file, want := range map[string]string{
		"name: a\ncluster: \"b\nrules: \"c\"\n":        "s:2:10: is not YAML: this quote is not closed",
		"name: a\njoin: [a, b\nexpect: 3\n":            "s:2:7: is not YAML: this [ is not closed",
		"name: a\nexpect 3\ncluster: b\n":              "s:2:1: is not YAML: a colon",
		"name: a\n  expect: 3\n":                       "s:2:9: is not YAML: a key cannot end here; check the indentation",
		"identity:\n\tkey: ip\n":                       "s:2:1: is not YAML: this line is indented with a tab",
		"name: a\nexpect: 3\nname: b\n":                "s:3:1:",
		"join: " + strings.Repeat("[", 15_000):         "levels deep",
		"join: [" + strings.Repeat("a,", 30_000) + "]": "has more than",
	} {
		l := newLoader(Default())
		if err := l.fromYAML("s", []byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: error %v, want %s", file, err, want)
		}
	}
}
