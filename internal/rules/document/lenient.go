package document

import (
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/ringlimit/ringlimit/internal/files/syntax"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// Versions up to 0.2.0 read rule files with goccy/go-yaml. It accepts some text that is not valid
// YAML, such as {limit:5} for {limit: 5}, and departs from the standard in some valid text, such as
// strings of several lines. Those files have to keep their meaning, so the library goes first. It
// is too slow for large files, and these limits keep it from becoming expensive. Our own scanner
// reads the files that are too large for the library, and explains the files that have mistakes.
const (
	maxLenientBytes  = 4 << 20
	maxLenientValues = 300_000 // as syntax.MaxValues estimates them
	maxLenientKeys   = 1_000   // of one mapping
)

// IsSmall reports whether the file has few enough clients and list entries for ReadLenient.
func (f *File) IsSmall() bool {
	entries := f.found.entries
	return max(entries["clients"], entries["blocked"], entries["exempt"]) <= maxLenientKeys
}

// ReadLenient returns the tree of a YAML file as version 0.2.0 read it, or nil.
func (f *File) ReadLenient() *Value {
	if len(f.text) > maxLenientBytes || syntax.MaxValues(f.text) > maxLenientValues {
		return nil
	}
	return lenientTree(textfile.UnixLines(string(f.text)))
}

// lenientTree returns the root of the only document, or nil.
func lenientTree(text string) *Value {
	if hasSlowLines(text) {
		return nil
	}
	tokens := lexer.Tokenize(text)
	if hasSlowTokens(tokens) {
		return nil
	}
	tree, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		return nil
	}
	var root *Value
	for _, doc := range tree.Docs {
		switch {
		case doc.Body == nil:
		case root != nil:
			return nil
		default:
			root = valueOf(doc.Body)
		}
	}
	return root
}

func positionOf(t *token.Token) Position {
	if t == nil || t.Position == nil {
		return Position{}
	}
	return Position{Line: t.Position.Line, Column: t.Position.Column}
}

// valueOf converts a node of the syntax tree, whose depth has been checked.
func valueOf(n ast.Node) *Value {
	t := n.GetToken()
	v := &Value{At: positionOf(t), Text: t.Value}
	switch n := n.(type) {
	case *ast.NullNode:
		v.Kind = Null
	case *ast.BoolNode:
		v.Kind, v.Text = Bool, strconv.FormatBool(n.Value)
	case *ast.IntegerNode:
		v.Kind = Int
	case *ast.FloatNode:
		v.Kind = Fraction
	case *ast.StringNode:
		v.Kind, v.Text = Text, n.Value
	case *ast.SequenceNode:
		v.Kind = List
		for _, item := range n.Values {
			v.Items = append(v.Items, valueOf(item))
		}
	case ast.MapNode:
		v.Kind = Mapping
		for it := n.MapRange(); it.Next(); {
			v.Members = append(v.Members, Member{keyText(it.Key()), positionOf(it.Key().GetToken()), valueOf(it.Value())})
		}
	default:
		v.Kind = Other
	}
	return v
}

// keyText returns a key as written, without quotes.
func keyText(key ast.MapKeyNode) string {
	if s, ok := key.(*ast.StringNode); ok {
		return s.Value
	}
	return key.GetToken().Value
}

// hasSlowLines reports whether the lexer would be slow: its time grows with the square of a
// block of text, and of the tabs in a quoted string.
func hasSlowLines(text string) bool {
	for line := range strings.SplitSeq(text, "\n") {
		content := strings.TrimLeft(line, " \t")
		if strings.ContainsAny(content, "\t\r") || content != "" && content[0] != '#' && opensBlock(line) {
			return true
		}
	}
	return false
}

// opensBlock reports whether the line may end with the header of a text block, such as |,
// >- or |2, perhaps followed by a comment.
func opensBlock(line string) bool {
	for {
		s := strings.TrimRight(strings.TrimRight(line, " "), "+-0123456789")
		if head, ok := strings.CutSuffix(strings.ReplaceAll(s[max(len(s)-2, 0):], ">", "|"), "|"); ok && (head == "" || head == " ") {
			return true
		}
		i := strings.LastIndex(line, " #")
		if i < 0 {
			return false
		}
		line = line[:i]
	}
}

// nesting tracks how deep the tokens are nested.
type nesting struct {
	brackets int     // open [ and {
	blocks   []block // open mappings and lists by indentation
}

// block is a mapping or list without brackets.
type block struct {
	column int
	keys   int
}

// hasSlowTokens reports whether the tokens would cost the parser too much, or have a feature
// that rule files do without.
func hasSlowTokens(tokens token.Tokens) bool {
	var s nesting
	for _, t := range tokens {
		switch t.Type {
		case token.AnchorType, token.AliasType, token.TagType, token.MergeKeyType, token.MappingKeyType, token.DirectiveType:
			return true
		}
		keys := s.add(t)
		if keys > maxLenientKeys || s.brackets+len(s.blocks) > maxYAMLDepth {
			return true
		}
	}
	return false
}

// add processes a token. After a key it returns how many keys the mapping has so far.
func (s *nesting) add(t *token.Token) (keys int) {
	switch t.Type {
	case token.MappingStartType, token.SequenceStartType:
		s.brackets++
	case token.MappingEndType, token.SequenceEndType:
		s.brackets--
	case token.SequenceEntryType:
		s.enter(t.Position.Column)
	case token.MappingValueType:
		if s.brackets == 0 && t.Prev != nil {
			b := s.enter(t.Prev.Position.Column)
			b.keys++
			return b.keys
		}
	}
	return 0
}

// enter returns the block at the column, and closes those that are indented further.
func (s *nesting) enter(column int) *block {
	for len(s.blocks) > 0 && s.blocks[len(s.blocks)-1].column > column {
		s.blocks = s.blocks[:len(s.blocks)-1]
	}
	if len(s.blocks) == 0 || s.blocks[len(s.blocks)-1].column < column {
		s.blocks = append(s.blocks, block{column: column})
	}
	return &s.blocks[len(s.blocks)-1]
}
