package document

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/ringlimit/ringlimit/internal/files/syntax"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// Versions up to 0.2.0 read rule files with goccy/go-yaml, and those files have to keep their meaning.
// The scanner's dialect covers the library's regular departures from the standard. But the library also
// overlooks some broken syntax, so it gives a second opinion on the files that it can afford to read.
const (
	maxLenientBytes  = 4 << 20
	maxLenientValues = 300_000 // as syntax.MaxValues estimates them
	maxLenientKeys   = 1_000   // of one mapping
)

// ReadLenient returns the library's tree of a YAML file, with a warning about the first place where the scanner
// disagrees. The tree is nil if the two agree, or if the library cannot read the file.
func (f *File) ReadLenient() (*Value, Warning) {
	if !f.isSmall() {
		return nil, Warning{}
	}
	root := LenientTree(textfile.UnixLines(string(f.text)))
	if root == nil {
		return nil, Warning{}
	}
	const prefix = "is not standard YAML, and may stop working when the file changes or grows: "
	if f.mistake != nil {
		mistake := AsError(f.mistake)
		return root, Warning{mistake.At, prefix + mistake.Text}
	}
	scanned, _, _ := f.Read(nil) // only a receiver can fail
	at, differs := firstDifference(root, scanned)
	if !differs {
		return nil, Warning{}
	}
	return root, Warning{at, prefix + "check the indentation, and write this as key: value, with any text in quotes"}
}

func (f *File) isSmall() bool {
	entries := f.found.entries
	return max(entries["clients"], entries["accounts"], entries["blocked"], entries["exempt"]) <= maxLenientKeys &&
		len(f.text) <= maxLenientBytes &&
		syntax.MaxValues(f.text) <= maxLenientValues
}

// LenientTree returns the library's reading of the only document, or nil. The text must be small.
func LenientTree(text string) *Value {
	tokens, ok := tokenize(text)
	if !ok || hasSlowTokens(tokens) {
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

// tokenize runs the library's lexer, unless a line would make it slow. A comment must not decide how a file is
// read, so it empties the comments of such lines first.
func tokenize(text string) (tokens token.Tokens, ok bool) {
	var kept strings.Builder
	emptied := map[int]bool{} // by line number
	number := 0
	for line := range strings.Lines(text) {
		number++
		if strings.Contains(line, "\r") {
			return nil, false
		}
		if isSlowLine(line) {
			line = comment.ReplaceAllString(line, " #")
			emptied[number] = true
			if isSlowLine(line) {
				return nil, false
			}
		}
		kept.WriteString(line)
	}
	tokens = lexer.Tokenize(kept.String())
	for _, t := range tokens {
		if t.Type == token.CommentType {
			delete(emptied, t.Position.Line)
		}
	}
	return tokens, len(emptied) == 0 // otherwise a # was part of a value
}

var comment = regexp.MustCompile(`(^|[ \t]+)#.*`)

// isSlowLine reports whether the lexer could be slow: its time grows with the square of a
// block of text, and of the tabs in a quoted string.
func isSlowLine(line string) bool {
	content := strings.TrimLeft(strings.TrimSuffix(line, "\n"), " \t")
	return strings.Contains(content, "\t") || !strings.HasPrefix(content, "#") && opensBlock(content)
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
