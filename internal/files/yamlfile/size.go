package yamlfile

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// Size is the size of a document with its aliases written out. Keys count as values.
type Size struct{ Values, Bytes, Depth int }

// EstimateValues tells from its punctuation about how many values a text has. The library needs nearly 200 bytes for
// each, so a text with too many must not reach it. No text has more than three times the estimate.
func EstimateValues(text []byte) int {
	inBlocks, inBrackets := 0, 0
	for i, c := range text {
		endsWord := i+1 == len(text) || text[i+1] <= ' ' || text[i+1] > '~'
		switch {
		case c == ',':
			inBrackets += 2
		case c == '[' || c == '{':
			inBrackets++
		case endsWord && (c == ':' || c == '?'):
			inBlocks += 2
		case endsWord && c == '-':
			inBlocks++
		}
	}
	return max(inBlocks, inBrackets)
}

// measurer adds up the size of a tree. With aliases to aliases, a short file can stand for a tree of any size, and the
// library's limit on aliases does not apply to nodes. So it measures each anchor once, and expands nothing.
type measurer struct {
	most    Size
	anchors map[*yaml.Node]Size
}

// measure returns the size of a node that is inside depth lists and mappings.
func (m measurer) measure(n *yaml.Node, depth int) (Size, error) {
	size := Size{Values: 1, Bytes: len(n.Value)}
	switch n.Kind {
	case yaml.AliasNode:
		size = m.anchors[n.Alias] // an anchor comes before its aliases
	case yaml.MappingNode, yaml.SequenceNode:
		size.Depth = 1
	}
	if depth+size.Depth > m.most.Depth {
		return size, TooDeep(PositionOf(n), m.most.Depth)
	}
	if n.Anchor != "" {
		m.anchors[n] = Size{Depth: m.most.Depth + 1} // for an alias inside the node itself
	}
	for _, child := range n.Content {
		inner, err := m.measure(child, depth+1)
		if err != nil {
			return size, err
		}
		size = Size{size.Values + inner.Values, size.Bytes + inner.Bytes, max(size.Depth, inner.Depth+1)}
		if size.Values > m.most.Values || size.Bytes > m.most.Bytes {
			text := fmt.Sprintf("is too large once its aliases are expanded; at most %d keys and values, and %d bytes, are allowed", m.most.Values, m.most.Bytes)
			return size, &Error{At: PositionOf(child), Text: text}
		}
	}
	if n.Anchor != "" {
		m.anchors[n] = size
	}
	return size, nil
}
