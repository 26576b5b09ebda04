package document

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// The library returns whole trees, which take 25 times the memory of their text. So a rule file is cut between the
// entries of its sections. The indentation only suggests a cut: the library has to confirm it.
const pieceBytes = 2 << 10

// maxPiece bounds what cannot be cut: one entry, or a section in brackets.
var maxPiece = yamlfile.Size{Values: MaxDomainValues, Bytes: math.MaxInt32, Depth: maxYAMLDepth}

// maxShared bounds what the anchors and aliases of a file stand for together.
var maxShared = yamlfile.Size{Values: MaxDomainValues, Bytes: 32 << 20}

// pieces is the part of a YAML file that has not been loaded yet.
type pieces struct {
	sections    map[string]Section
	text        []byte
	linesBefore int
	margin      int // the indentation of the top-level keys
	anchors     *yamlfile.Anchors

	// heading opens the section in which the text starts, with a stand-in for its earlier entries. So the library reads
	// the text in the same state as in the whole file. It is empty at the start of the file.
	heading string
}

func newPieces(text []byte, sections map[string]Section) *pieces {
	return &pieces{sections: sections, text: text, margin: marginOf(text), anchors: yamlfile.NewAnchors()}
}

// next loads the next piece, which has at least minBytes unless it is the last.
func (p *pieces) next(minBytes int) (*yaml.Node, error) {
	for ; ; minBytes *= 2 {
		end, indent := findCut(p.text, p.margin, minBytes)
		piece := p.text[:end]
		if p.heading != "" {
			piece = slices.Concat([]byte(p.heading), piece)
		}
		if yamlfile.EstimateValues(piece) > maxPiece.Values {
			tooLarge := yamlfile.TooManyValues(Position{Line: p.linesBefore + 1, Column: 1}, "", maxPiece.Values)
			tooLarge.Text += " in one entry or pair of brackets; write large sections without brackets, or as JSON"
			return nil, tooLarge
		}
		piece, hidden := hideSeparators(piece)
		doc, err := yamlfile.LoadPart(raiseBrackets(piece), p.linesBefore-strings.Count(p.heading, "\n"), p.anchors, maxPiece)
		err = cmp.Or(err, doc.Rest)
		mistake, _ := errors.AsType[*Error](err)
		if doc.Root != nil && isDomain(doc.Root, p.sections) {
			return nil, ErrDomainFile
		}
		if err != nil && (end == len(p.text) || !mistake.Unfinished) {
			return doc.Root, err
		}
		heading := p.headingAfter(doc.Root, indent)
		if err != nil || end < len(p.text) && heading == "" {
			minBytes = end
			continue
		}
		if hidden && doc.Root != nil {
			restoreSeparators(doc.Root)
		}
		if p.heading != "" {
			section := doc.Root.Content[1]
			section.Content = section.Content[standIns[kindOf(section)].nodes:]
		}
		p.linesBefore += bytes.Count(p.text[:end], []byte("\n"))
		p.text, p.heading = p.text[end:], heading
		if doc.Root == nil {
			return nil, nil
		}
		return doc.Root, p.anchors.Keep(doc.Root, maxShared)
	}
}

// bracketBelowKey matches a top-level key whose value opens on the next line, as formatters write long sections.
var bracketBelowKey = regexp.MustCompile(`(?m)^(\w+:)[ \t]*(\r?\n +)([\[{])`)

// raiseBrackets moves such brackets of a large piece to the line of their key. At the start of a line, a bracket could
// start a key, so the library would keep all tokens until it is closed. That takes three times the memory of the tree.
func raiseBrackets(piece []byte) []byte {
	const smallBytes = 64 << 10                                    // such pieces keep the places of their brackets
	if len(piece) <= smallBytes || !bracketBelowKey.Match(piece) { // ReplaceAll always copies
		return piece
	}
	return bracketBelowKey.ReplaceAll(piece, []byte("${1} ${3}${2} "))
}

var standIns = map[Kind]struct {
	text  string
	nodes int
}{Mapping: {"a: {}", 2}, List: {"- {}", 1}}

// headingAfter returns the heading for the text after a piece. It is empty unless the piece ends in a section without
// brackets whose entries have that indentation. A section with an anchor stays whole, because an alias needs all of it.
func (p *pieces) headingAfter(root *yaml.Node, indent int) string {
	if root == nil || root.Kind != yaml.MappingNode || root.Style != 0 || root.Anchor != "" || root.Column != p.margin+1 {
		return ""
	}
	key, last := followAlias(root.Content[len(root.Content)-2]).Value, root.Content[len(root.Content)-1]
	section, known := p.sections[key]
	if !known || kindOf(last) != section.Kind || last.Style != 0 || last.Anchor != "" || last.Column != indent+1 {
		return ""
	}
	return strings.Repeat(" ", p.margin) + key + ":\n" + strings.Repeat(" ", indent) + standIns[section.Kind].text + "\n"
}

// marginOf returns the indentation of the first line of a document.
func marginOf(text []byte) int {
	for line := range bytes.Lines(text) {
		content := bytes.TrimSpace(line)
		if len(content) > 0 && content[0] != '#' && line[0] != '%' && !bytes.HasPrefix(line, []byte("---")) {
			return len(line) - len(bytes.TrimLeft(line, " "))
		}
	}
	return 0
}

// findCut returns the offset and indentation of the first line from minBytes on that looks like a further entry of a
// section. If there is none, it returns the end of the text.
func findCut(text []byte, margin, minBytes int) (offset, indent int) {
	indent, isList := -1, false // of the section's first entry
	for line := range bytes.Lines(text) {
		content := bytes.TrimLeft(line, " ")
		depth := len(line) - len(content)
		content = bytes.TrimSpace(content)
		isItem := string(content) == "-" || bytes.HasPrefix(content, []byte("- "))
		switch {
		case len(content) == 0 || content[0] == '#':
		case depth <= margin && !isItem:
			indent = -1
		case indent < 0:
			indent, isList = depth, isItem
		case depth == indent && isItem == isList && content[0] != ':' && offset >= minBytes:
			return offset, indent
		}
		offset += len(line)
	}
	return offset, indent
}
