package document

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// A WarnFunc is told about a part of a document that is accepted, but is probably a mistake.
type WarnFunc func(at Position, field, format string, args ...any)

func ignoreWarning(Position, string, string, ...any) {}

// ParseYAML returns the only document of a text with its aliases written out, or nil if the text is empty. It warns
// of keys that appear twice.
func ParseYAML(text []byte, most yamlfile.Size, warn WarnFunc) (*Value, error) {
	doc, err := yamlfile.Load(text, most)
	if doc.Root == nil || doc.Rest != nil {
		return nil, cmp.Or(err, doc.Rest)
	}
	yamlfile.SplitTightPairs(doc.Root)
	return expand(doc.Root, warn), nil
}

// scalarKinds are the kinds of YAML's tags. All other scalars are text.
var scalarKinds = map[string]Kind{"!!null": Null, "!!bool": Bool, "!!int": Int, "!!float": Fraction}

func kindOf(n *yaml.Node) Kind {
	switch n.Kind {
	case yaml.SequenceNode:
		return List
	case yaml.MappingNode:
		return Mapping
	}
	if kind, ok := scalarKinds[n.Tag]; ok {
		return kind
	}
	return Text
}

// expand converts a node and writes its aliases out.
func expand(n *yaml.Node, warn WarnFunc) *Value {
	if n.Kind == yaml.AliasNode {
		return expand(n.Alias, ignoreWarning) // the warnings were given at the anchor
	}
	v := &Value{Kind: kindOf(n), At: yamlfile.PositionOf(n), Text: n.Value}
	if v.Kind == Mapping {
		v.Members = membersOf(n, warn)
		return v
	}
	for _, item := range n.Content {
		v.Items = append(v.Items, expand(item, warn))
	}
	return v
}

// membersOf lets the last of equal keys count, also where a merge key (<<) brings them, as Envoy's service does.
func membersOf(n *yaml.Node, warn WarnFunc) (members []Member) {
	index := map[string]int{}
	set := func(more ...Member) {
		for _, m := range more {
			if i, again := index[m.Key]; again {
				members[i] = m
			} else {
				index[m.Key], members = len(members), append(members, m)
			}
		}
	}
	written := map[string]int{} // the lines of the keys that no merge has brought
	for pair := range slices.Chunk(n.Content, 2) {
		key, v := expand(pair[0], warn), expand(pair[1], warn)
		if pair[0].ShortTag() != "!!merge" || v.Kind != Mapping && v.Kind != List {
			if first, twice := written[key.Text]; twice {
				warn(key.At, Join("", key.Text), "appears twice and overrides the value in line %d; remove one of them", first)
			}
			written[key.Text] = key.At.Line
			set(Member{key.Text, key.At, v})
			continue
		}
		set(v.Members...)
		for _, item := range slices.Backward(v.Items) {
			set(item.Members...)
		}
	}
	return members
}
