package document

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// The library returns whole trees, which take 25 times the memory of their text. So a rule file is cut between the
// entries of its sections. The indentation only suggests a cut: the library has to confirm it.
const pieceBytes = 2 << 10

// maxPiece bounds what cannot be cut: one entry, or a section in brackets.
var maxPiece = yamlfile.Size{Values: MaxDomainValues, Bytes: math.MaxInt32, Depth: maxYAMLDepth}

// pieces is the part of a YAML file that has not been loaded yet.
type pieces struct {
	sections    map[string]Section
	text        []byte
	linesBefore int
	heading     string // a line that opens the section in which the text starts; empty at the start of the file
}

// next loads the next piece, which has at least minBytes unless it is the last.
func (p *pieces) next(minBytes int) (*yaml.Node, error) {
	for ; ; minBytes *= 2 {
		end, indent := findCut(p.text, minBytes)
		piece := p.text[:end]
		if p.heading != "" {
			piece = slices.Concat([]byte(p.heading), piece)
		}
		doc, err := yamlfile.LoadPart(piece, p.linesBefore-min(len(p.heading), 1), maxPiece)
		err = cmp.Or(err, doc.Rest)
		mistake, _ := errors.AsType[*Error](err)
		if doc.Root != nil && isDomain(doc.Root, p.sections) {
			return nil, ErrDomainFile
		}
		if end == len(p.text) || err != nil && !mistake.Unfinished {
			p.text = nil
			return doc.Root, err
		}
		if key, ok := p.openSection(doc.Root, indent); ok && err == nil {
			p.linesBefore += bytes.Count(p.text[:end], []byte("\n"))
			p.text, p.heading = p.text[end:], key+":\n"
			return doc.Root, nil
		}
		minBytes = end
	}
}

// openSection returns the last key of a piece, if it is a section without brackets whose entries have that indentation.
func (p *pieces) openSection(root *yaml.Node, indent int) (key string, ok bool) {
	if root == nil || root.Kind != yaml.MappingNode || root.Style != 0 {
		return "", false
	}
	key, last := root.Content[len(root.Content)-2].Value, root.Content[len(root.Content)-1]
	section, known := p.sections[key]
	return key, known && kindOf(last) == section.Kind && last.Style == 0 && last.Column == indent+1
}

// findCut returns the offset and indentation of the first line from minBytes on that looks like a further entry of a
// section. If there is none, it returns the end of the text.
func findCut(text []byte, minBytes int) (offset, indent int) {
	indent, isList := -1, false // of the section's first entry
	for line := range bytes.Lines(text) {
		content := bytes.TrimLeft(line, " ")
		depth := len(line) - len(content)
		content = bytes.TrimSpace(content)
		isItem := string(content) == "-" || bytes.HasPrefix(content, []byte("- "))
		switch {
		case len(content) == 0 || content[0] == '#':
		case depth == 0 && !isItem:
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
