// Package yamlfile loads YAML with go.yaml.in/yaml. It bounds what a file can cost, and words the library's errors
// for the person who has to correct the file.
package yamlfile

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"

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
func Load(text []byte, most Size) (Document, error) { return LoadPart(text, 0, NewAnchors(), most) }

// LoadPart is like [Load], for a text that has linesBefore lines and these anchors before it in its file.
func LoadPart(text []byte, linesBefore int, anchors *Anchors, most Size) (Document, error) {
	if EstimateValues(text) > most.Values {
		return Document{}, TooManyValues(Position{linesBefore + 1, 1}, "", most.Values)
	}
	text, markedLine := markStart(text)
	p := parser{maxDepth: most.Depth, anchors: anchors.byName}
	m := measurer{most: most, anchors: anchors.sizes}
	for work := 0; ; work += len(text) {
		roots, err := p.parse(text)
		if len(roots) > 0 {
			unmark(roots[0], markedLine)
		}
		if err == nil {
			return newDocument(roots, linesBefore, m)
		}
		found := p.findMistake(text, linesBefore, err)
		for _, at := range []*Position{&found.at, &found.start} {
			if markedLine != 0 && at.Line == linesBefore+markedLine {
				at.Column -= len(startMark)
			}
		}
		if len(roots) > 0 {
			doc, err := newDocument(roots, linesBefore, m)
			doc.Rest = found.explain(most.Depth)
			return doc, err
		}
		repaired, ok := found.repair(text)
		if !ok || work > maxRepairWork {
			return Document{}, found.explain(most.Depth)
		}
		text = repaired
	}
}

// leadingBrace matches a text up to the brace that starts its document.
var leadingBrace = regexp.MustCompile(`^(?:(?:---)?[ \t]*(?:#.*)?\r?\n)*\{`)

const startMark = "--- "

// markStart puts startMark before a large document in braces, and returns the number of that line, or else 0. At the
// start of a line, the brace could start a key, so the library would keep all tokens until the brace is closed. That
// takes three times the memory of the tree.
func markStart(text []byte) (marked []byte, line int) {
	const smallBytes = 64 << 10
	if len(text) <= smallBytes {
		return text, 0
	}
	end := len(leadingBrace.Find(text))
	if end == 0 {
		return text, 0
	}
	before := text[:end-1]
	return slices.Concat(before, []byte(startMark), text[end-1:]), bytes.Count(before, []byte("\n")) + 1
}

// unmark gives the nodes in the marked line the columns that they have in the file.
func unmark(n *yaml.Node, markedLine int) {
	if n.Line != markedLine {
		return
	}
	n.Column -= len(startMark)
	for _, child := range n.Content {
		unmark(child, markedLine)
	}
}

// parser has the options for the library.
type parser struct {
	maxDepth int
	anchors  map[string]*yaml.Node // of earlier parts
}

// parse returns the roots of the first two documents that are not empty, or of those before an error.
func (p parser) parse(text []byte) (roots []*yaml.Node, err error) {
	limits := loaderlimits.New(loaderlimits.DepthValue(p.maxDepth))
	loader, err := yaml.NewLoader(bytes.NewReader(text), yaml.WithPlugin(limits, &aliasResolver{earlier: p.anchors}))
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

func newDocument(roots []*yaml.Node, linesBefore int, m measurer) (doc Document, err error) {
	if len(roots) == 0 {
		return doc, nil
	}
	if len(roots) > 1 {
		doc.Rest = &Error{At: Position{linesBefore + roots[1].Line, roots[1].Column}, Text: "is a second YAML document; the file must have only one"}
	}
	doc.Root = roots[0]
	moveDown(doc.Root, linesBefore)
	doc.Size, err = m.measure(doc.Root, 0)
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
