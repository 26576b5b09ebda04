package rules

import "go.yaml.in/yaml/v3"

// treeSize is the size of a YAML node with its aliases written out. With aliases to aliases, a
// short file can stand for a tree of any size.
type treeSize struct{ values, bytes, depth int }

// roomFor returns how large the trees of the files may be together.
func roomFor(files []File) treeSize {
	room := treeSize{values: 2 * maxDomainValues, bytes: 2 * MaxDomainFileBytes}
	for _, f := range files {
		room.values += len(f.Data)
		room.bytes += len(f.Data)
	}
	return room
}

func (s treeSize) isUsedUp() bool { return s.values < 0 || s.bytes < 0 }

// treeSizes remembers the sizes of the nodes that have anchors, so that each is measured once.
type treeSizes map[*yaml.Node]treeSize

func (known treeSizes) of(n *yaml.Node) treeSize {
	if n.Kind == yaml.AliasNode {
		return known[n.Alias] // an anchor comes before its aliases
	}
	if n.Anchor != "" {
		known[n] = treeSize{depth: maxTreeDepth + 1} // for an alias inside the node itself
	}
	size := treeSize{values: 1, bytes: len(n.Value)}
	for _, child := range n.Content {
		inner := known.of(child)
		size.values = min(size.values+inner.values, maxDomainValues+1)
		size.bytes = min(size.bytes+inner.bytes, MaxDomainFileBytes+1)
		size.depth = max(size.depth, inner.depth+1)
	}
	if n.Anchor != "" {
		known[n] = size
	}
	return size
}
