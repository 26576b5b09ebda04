package document

import (
	"bytes"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The library ends a line at U+0085, U+2028 and U+2029, as YAML 1.1 did. Editors and diffs do not, so the rest of a
// comment would become an entry that nobody sees. While the library reads a rule file, noncharacters stand in for them.
var (
	separatorHider    = strings.NewReplacer("\u0085", "\ufdd0", "\u2028", "\ufdd1", "\u2029", "\ufdd2")
	separatorRestorer = strings.NewReplacer("\ufdd0", "\u0085", "\ufdd1", "\u2028", "\ufdd2", "\u2029")
)

// hideSeparators returns the text with the stand-ins, and whether it needed any.
func hideSeparators(text []byte) ([]byte, bool) {
	for _, separator := range []string{"\u0085", "\u2028", "\u2029"} {
		if bytes.Contains(text, []byte(separator)) {
			return []byte(separatorHider.Replace(string(text))), true
		}
	}
	return text, false
}

func restoreSeparators(n *yaml.Node) {
	n.Value = separatorRestorer.Replace(n.Value)
	for _, child := range n.Content {
		restoreSeparators(child)
	}
}
