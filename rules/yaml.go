package rules

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/ringlimit/ringlimit/internal/textfile"
)

// Limits on the shape of a file, far above what rules need. The parser's time and stack grow
// with the square of both.
const (
	maxDepth = 32    // of nesting
	maxKeys  = 1_000 // of one mapping
)

// parseYAML returns the root of the file's only document, or reports what is wrong.
func (r *reader) parseYAML(data []byte) *value {
	text := textfile.UnixLines(string(data))
	r.lines = strings.Split(text, "\n")
	if line, column := textfile.InvalidUTF8(text); line > 0 {
		r.report(position{line, column}, "", "is not UTF-8 here; save the file as UTF-8")
		return nil
	}
	if line, column, problem := checkLines(r.lines); problem != "" {
		r.report(position{line, column}, "", "%s", problem)
		return nil
	}
	tokens := lexer.Tokenize(text)
	if at, problem := checkNesting(tokens); problem != "" {
		r.report(positionOf(at), "", "%s", problem)
		return nil
	}
	tree, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey()) // entries reports duplicate keys, and all of them
	if err != nil {
		r.reportSyntax(err)
		return nil
	}
	return r.onlyDocument(tree)
}

// maxSyntaxBytes is the most that is shown of a parser's error, which may repeat half the file.
const maxSyntaxBytes = 200

func (r *reader) reportSyntax(err error) {
	for i, l := range r.lines { // the parser does not take it for a space, and reports something else
		if before, _, found := strings.Cut(l, "\u00a0"); found {
			r.report(position{i + 1, utf8.RuneCountInString(before) + 1}, "", "is not YAML: here is a no-break space (U+00A0), as web pages have them; write a plain one")
			return
		}
	}
	var syntax yaml.Error
	if errors.As(err, &syntax) {
		r.report(positionOf(syntax.GetToken()), "", "is not YAML: %s", clip(syntax.GetMessage(), maxSyntaxBytes))
		return
	}
	var at position
	_, _ = fmt.Sscanf(err.Error(), "yaml: line %d:", &at.line) // the parser of domain files has it in its text
	r.report(at, "", "is not YAML: %s", clip(err.Error(), maxSyntaxBytes))
}

// onlyDocument returns the root. It refuses an empty file, which is more likely a mistake than
// the wish to limit nothing.
func (r *reader) onlyDocument(tree *ast.File) *value {
	var body ast.Node
	for _, doc := range tree.Docs {
		switch {
		case doc.Body == nil:
		case body != nil:
			r.report(positionOf(doc.Body.GetToken()), "", "is a second document; a rule file is one")
			return nil
		default:
			body = doc.Body
		}
	}
	if body == nil {
		r.report(position{}, "", "is empty; a rule file is tiers: {default: [%s]}", ruleExample)
		return nil
	}
	return valueOf(body)
}

func positionOf(t *token.Token) position {
	if t == nil || t.Position == nil {
		return position{}
	}
	return position{t.Position.Line, t.Position.Column}
}

// valueOf converts a node of the syntax tree, whose depth has been checked.
func valueOf(n ast.Node) *value {
	t := n.GetToken()
	v := &value{at: positionOf(t), text: t.Value}
	switch n := n.(type) {
	case *ast.NullNode:
		v.kind = nullValue
	case *ast.BoolNode:
		v.kind, v.text = boolValue, strconv.FormatBool(n.Value)
	case *ast.IntegerNode:
		v.kind = intValue
	case *ast.FloatNode:
		v.kind = fractionValue
	case *ast.StringNode:
		v.kind, v.text = textValue, n.Value
	case *ast.SequenceNode:
		v.kind = listValue
		for _, item := range n.Values {
			v.items = append(v.items, valueOf(item))
		}
	case ast.MapNode:
		v.kind = mappingValue
		for it := n.MapRange(); it.Next(); {
			v.members = append(v.members, member{keyText(it.Key()), positionOf(it.Key().GetToken()), valueOf(it.Value())})
		}
	case *ast.LiteralNode:
		v.kind, v.text = otherValue, "a block of text"
	default:
		v.kind = otherValue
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

// checkLines refuses lines that would make the lexer slow: its time grows with the square
// of a block of text, and of the tabs in a quoted string.
func checkLines(lines []string) (line, column int, problem string) {
	for i, l := range lines {
		indent := len(l) - len(strings.TrimLeft(l, " \t"))
		if at := strings.IndexAny(l[indent:], "\t\r"); at >= 0 {
			return i + 1, utf8.RuneCountInString(l[:indent+at]) + 1, "has a tab or a carriage return inside a line; use spaces"
		}
		if l[indent:] != "" && l[indent] != '#' && opensBlock(l) {
			return i + 1, indent + 1, "has a block of text (| or >); a rule has none: write the value into its line"
		}
	}
	return 0, 0, ""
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

// checkNesting refuses tokens that would cost the parser too much, which even a small file
// can have. It refuses all anchors, aliases and tags: with aliases to aliases, a short file
// can stand for one of any size.
func checkNesting(tokens token.Tokens) (at *token.Token, problem string) {
	var s nesting
	for _, t := range tokens {
		switch t.Type {
		case token.AnchorType, token.AliasType, token.TagType, token.MergeKeyType, token.MappingKeyType, token.DirectiveType:
			return t, fmt.Sprintf("has %q, an anchor, alias, tag, merge, complex key or directive of YAML; rule files do without: write the value out", t.Value)
		}
		keys := s.add(t)
		if s.brackets+len(s.blocks) > maxDepth {
			return t, fmt.Sprintf("is nested more than %d levels deep; a rule file is tiers: {free: [%s]}", maxDepth, ruleExample)
		}
		if keys > maxKeys {
			return t, fmt.Sprintf("is a mapping of more than %d keys; YAML of that size is too slow to read: write the file as JSON", maxKeys)
		}
	}
	return nil, ""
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
