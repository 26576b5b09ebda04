package document

import "go.yaml.in/yaml/v3"

// treeSize is the size of a YAML node with its aliases written out. With aliases to aliases, a
// short file can stand for a tree of any size.
type treeSize struct{ values, bytes, depth int }

// treeSizes remembers the sizes of the nodes that have anchors, so that each is measured once.
type treeSizes map[*yaml.Node]treeSize

// of measures a node. It stops counting just above the limits, so that the sums cannot overflow.
func (known treeSizes) of(n *yaml.Node, maxBytes int) treeSize {
	if n.Kind == yaml.AliasNode {
		return known[n.Alias] // an anchor comes before its aliases
	}
	if n.Anchor != "" {
		known[n] = treeSize{depth: maxTreeDepth + 1} // for an alias inside the node itself
	}
	size := treeSize{values: 1, bytes: len(n.Value)}
	for _, child := range n.Content {
		inner := known.of(child, maxBytes)
		size.values = min(size.values+inner.values, MaxDomainValues+1)
		size.bytes = min(size.bytes+inner.bytes, maxBytes+1)
		size.depth = max(size.depth, inner.depth+1)
	}
	if n.Anchor != "" {
		known[n] = size
	}
	return size
}
