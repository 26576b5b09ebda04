// Package yamlfile loads YAML with go.yaml.in/yaml. It bounds what a file can cost, and words the library's errors
// for the person who has to correct the file.
package yamlfile

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"
)

// Document is the first document of a text that is not empty.
type Document struct {
	Root *yaml.Node // nil if there is none, and after an error
	Size Size
	Rest error // an *[Error] if the text goes on after the document
}

// maxRepairWork bounds the bytes that are parsed again after repairs.
const maxRepairWork = 32 << 20

// Load parses a text in UTF-8 that has at most the given size. The aliases of the result are safe to follow.
// The error is an *[Error].
func Load(text []byte, most Size) (Document, error) { return LoadPart(text, 0, most) }

// LoadPart is like [Load], for a text that has linesBefore lines before it in its file.
func LoadPart(text []byte, linesBefore int, most Size) (Document, error) {
	if estimateValues(text) > most.Values {
		return Document{}, TooManyValues(Position{linesBefore + 1, 1}, "", most.Values)
	}
	for work := 0; ; work += len(text) {
		roots, err := parse(text, most.Depth)
		if err == nil {
			return newDocument(roots, linesBefore, most)
		}
		found := newMistake(text, linesBefore, err)
		if len(roots) > 0 {
			doc, err := newDocument(roots, linesBefore, most)
			doc.Rest = found.explain(most.Depth)
			return doc, err
		}
		offset, ok := found.missingSpace()
		if !ok || work > maxRepairWork {
			return Document{}, found.explain(most.Depth)
		}
		text = slices.Concat(text[:offset], []byte(" "), text[offset:])
	}
}

// parse returns the roots of the first two documents that are not empty, or of those before an error.
func parse(text []byte, maxDepth int) (roots []*yaml.Node, err error) {
	loader, err := yaml.NewLoader(bytes.NewReader(text), yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthValue(maxDepth))))
	for err == nil && len(roots) < 2 {
		var doc yaml.Node
		err = loader.Load(&doc)
		if err == nil && !isLeftOut(doc.Content[0]) {
			roots = append(roots, doc.Content[0])
		}
	}
	if errors.Is(err, io.EOF) {
		return roots, nil
	}
	return roots, err
}

func isLeftOut(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 && n.Value == "" }

func newDocument(roots []*yaml.Node, linesBefore int, most Size) (doc Document, err error) {
	if len(roots) == 0 {
		return doc, nil
	}
	if len(roots) > 1 {
		doc.Rest = &Error{At: Position{linesBefore + roots[1].Line, roots[1].Column}, Text: "is a second YAML document; the file must have only one"}
	}
	doc.Root = roots[0]
	moveDown(doc.Root, linesBefore)
	doc.Size, err = measurer{most: most, anchors: map[*yaml.Node]Size{}}.measure(doc.Root, 0)
	if err != nil {
		return Document{}, err
	}
	return doc, nil
}

func moveDown(n *yaml.Node, lines int) {
	n.Line += lines
	for _, child := range n.Content {
		moveDown(child, lines)
	}
}

// SplitTightPairs reads {limit:5} as {limit: 5}, everywhere in n. In standard YAML, it is a key without a value.
func SplitTightPairs(n *yaml.Node) {
	for i, child := range n.Content {
		SplitTightPairs(child)
		isKey := n.Kind == yaml.MappingNode && n.Style == yaml.FlowStyle && i%2 == 0
		if !isKey || child.Kind != yaml.ScalarNode || child.Style != 0 || !isLeftOut(n.Content[i+1]) {
			continue
		}
		key, rest, _ := strings.Cut(child.Value, ":")
		if key == "" || strings.HasPrefix(rest, "/") { // as in a URL
			continue
		}
		roots, err := parse([]byte(rest), 1)
		if err != nil || len(roots) != 1 || roots[0].Kind != yaml.ScalarNode {
			continue
		}
		roots[0].Line, roots[0].Column = child.Line, child.Column+len(key)+1
		child.Value, n.Content[i+1] = strings.TrimSpace(key), roots[0]
	}
}
