package document

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// ReadYAML reads a rule file in YAML.
func (f *File) ReadYAML(text []byte) error { return f.readPieces(text, pieceBytes) }

func (f *File) readPieces(text []byte, minBytes int) error {
	rest := newPieces(text, f.Sections)
	for len(rest.text) > 0 {
		root, err := rest.next(minBytes)
		if err != nil && root == nil && f.Root == nil && bytes.Contains(text, []byte("domain:")) {
			return ErrDomainFile // those files may be deeper
		}
		if root == nil || err != nil {
			return err
		}
		yamlfile.SplitTightPairs(root)
		if err := f.readPiece(root); err != nil {
			return err
		}
	}
	return nil
}

// readPiece reads the tree of a piece. Each piece but the first starts with the key of the section that it continues.
func (f *File) readPiece(root *yaml.Node) error {
	continues := f.Root != nil
	if !continues {
		f.Root = scalarOf(root)
	}
	if root.Kind != yaml.MappingNode {
		return nil
	}
	if err := f.checkFeatures(root); err != nil {
		return err
	}
	for top, value := range children(root) {
		top.Value = scalarOf(value)
		if continues {
			continues = false
		} else if err := f.addKey(top); err != nil {
			return err
		}
		for entry, n := range children(value) {
			if err := f.count(top, entry, countNodes(n)); err != nil {
				return err
			}
			entry.Value = treeOf(n)
			if value.Anchor == "" && n.Anchor == "" {
				*n = yaml.Node{} // a large section in brackets shrinks while its rules grow
			}
			if err := f.add(top, entry); err != nil {
				return err
			}
		}
	}
	return nil
}

// isDomain reports whether a key of Envoy's files comes before the first section.
func isDomain(root *yaml.Node, sections map[string]Section) bool {
	for top, n := range children(root) {
		if _, known := sections[top.Key]; known {
			return false
		}
		if isDomainKey(top.Key) || top.Key == "<<" && n.Kind != yaml.ScalarNode {
			return true
		}
	}
	return false
}

// checkFeatures refuses the features of YAML that rule files do without.
func (f *File) checkFeatures(n *yaml.Node) error {
	at := yamlfile.PositionOf(n)
	const unsupported = "has %.64q, which is a tag or merge; rule files do not support these YAML features, so write the value out"
	switch {
	case n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!timestamp": // inside brackets, PyYAML gives a time this tag
		return &Error{At: at, Text: fmt.Sprintf(unsupported, n.Tag)}
	case n.Tag == "!!merge":
		return &Error{At: at, Text: fmt.Sprintf(unsupported, n.Value)}
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 && isOneLineWithBreak(n.Value):
		f.Warn(at, "this text ends with a line break, so it does not match the same text without one; write |- or >- to drop the line break")
	}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && len(followAlias(child).Content) > 0 {
			return &Error{At: yamlfile.PositionOf(child), Text: "has a complex key; a key must be plain text"}
		}
		if err := f.checkFeatures(child); err != nil {
			return err
		}
	}
	return nil
}

// isOneLineWithBreak reports whether the text looks like a name or key that got a final line break by accident.
func isOneLineWithBreak(text string) bool {
	line := strings.TrimRight(text, "\n")
	return len(line) < len(text) && !strings.Contains(line, "\n")
}

// followAlias returns the node that an alias stands for, or else n.
func followAlias(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// children yields the members of a mapping or the items of a list, each with the node of its value. It follows aliases.
func children(n *yaml.Node) iter.Seq2[Member, *yaml.Node] {
	return func(yield func(Member, *yaml.Node) bool) {
		for i := 0; i < len(n.Content); i++ {
			entry := Member{At: yamlfile.PositionOf(n.Content[i])}
			if n.Kind == yaml.MappingNode {
				entry.Key = followAlias(n.Content[i]).Value
				i++
			}
			if !yield(entry, followAlias(n.Content[i])) {
				return
			}
		}
	}
}

func countNodes(n *yaml.Node) int {
	count := 1
	for _, child := range n.Content {
		count += countNodes(followAlias(child))
	}
	return count
}

// treeOf converts a node of a rule file. A mapping keeps its duplicate keys.
func treeOf(n *yaml.Node) *Value {
	v := scalarOf(n)
	for entry, child := range children(n) {
		entry.Value = treeOf(child)
		v.add(entry)
	}
	return v
}

// scalarOf converts a node of a rule file, without the nodes in it.
func scalarOf(n *yaml.Node) *Value {
	v := &Value{Kind: kindOf(n), At: yamlfile.PositionOf(n), Text: n.Value}
	switch {
	case v.Kind == Null && v.Text == "":
		v.Text = "null"
	case v.Kind == Bool:
		v.Text = strings.ToLower(v.Text)
	case v.Kind == Fraction && !strings.Contains(v.Text, "."): // ids such as 12e4 and 089
		v.Kind = Text
	}
	return v
}
