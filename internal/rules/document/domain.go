package document

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/ringlimit/ringlimit/internal/files/syntax"
)

// A WarnFunc is told about a part of a document that is accepted, but is probably a mistake.
type WarnFunc func(at Position, field, format string, args ...any)

func ignoreWarning(Position, string, string, ...any) {}

// DomainReader reads configuration files for Envoy's rate limit service. It limits the size that the files have
// once their aliases are expanded, both one by one and together.
type DomainReader struct {
	maxFileBytes int
	room         treeSize // what is left for further files
	warn         WarnFunc
}

// NewDomainReader returns a reader for files that have totalBytes together.
func NewDomainReader(maxFileBytes, totalBytes int, warn WarnFunc) *DomainReader {
	room := treeSize{values: 2*MaxDomainValues + totalBytes, bytes: 2*maxFileBytes + totalBytes}
	return &DomainReader{maxFileBytes: maxFileBytes, room: room, warn: warn}
}

// IsFull reports whether the files read so far are too large together.
func (d *DomainReader) IsFull() bool { return d.room.values < 0 || d.room.bytes < 0 }

// Read returns the root of a file's first document, or nil if the file is empty.
func (d *DomainReader) Read(text []byte) (*Value, error) {
	if syntax.LooksLikeJSON(text) && syntax.ScanJSON(text, maxTreeDepth, valueCounter(MaxDomainValues)) == nil {
		return ParseJSON(text, MaxDomainValues)
	}
	root, err := d.decodeYAML(text)
	if root == nil {
		return nil, err
	}
	size := make(treeSizes).of(root, d.maxFileBytes)
	if size.depth > maxTreeDepth || size.values > MaxDomainValues || size.bytes > d.maxFileBytes {
		return nil, fmt.Errorf("is too large once its aliases are expanded; at most %d keys and values, %d bytes and %d levels deep are allowed", MaxDomainValues, d.maxFileBytes, maxTreeDepth)
	}
	d.room.values -= size.values
	d.room.bytes -= size.bytes
	if d.IsFull() {
		return nil, errors.New("is too large together with the files before it, once their aliases are expanded")
	}
	return expand(root, d.warn), nil
}

// decodeYAML returns the root of the first document, or nil. Envoy's files may use all of YAML, so they
// are read by the successor of the library that they were written for. Our scanner goes first: it
// refuses what would cost the library too much, and it names the line of a mistake.
func (d *DomainReader) decodeYAML(text []byte) (*yaml.Node, error) {
	scanErr := syntax.ScanYAML(text, maxTreeDepth, valueCounter(MaxDomainValues))
	if IsOverLimit(scanErr) || scanErr != nil && syntax.MaxValues(text) > MaxDomainValues {
		return nil, explain(text, scanErr)
	}
	if hasOtherLineEnds(text) && syntax.MaxValues(text) > MaxDomainValues {
		return nil, fmt.Errorf("may have more than %d keys and values; save the file with Unix or Windows line endings", MaxDomainValues)
	}
	var first, second yaml.Node
	documents := yaml.NewDecoder(bytes.NewReader(text))
	err := documents.Decode(&first)
	switch {
	case err == io.EOF:
		return nil, nil
	case err != nil && isMalformed(scanErr):
		return nil, explain(text, scanErr)
	case err != nil:
		return nil, explain(text, locateLibraryError(text, err))
	}
	if documents.Decode(&second) == nil && len(second.Content[0].Content) > 0 {
		d.warn(Position{Line: second.Line, Column: second.Column}, "", "is a second YAML document, which is ignored; put each domain in its own file")
	}
	return first.Content[0], nil
}

// hasOtherLineEnds reports whether the library ends a line where our scanner does not. The library may
// then find values that the scanner took for a comment, and did not count.
func hasOtherLineEnds(text []byte) bool {
	return bytes.ContainsAny(text, "\u0085\u2028\u2029") || bytes.Count(text, []byte("\r")) > bytes.Count(text, []byte("\r\n"))
}

// scalarKinds are the kinds of YAML's tags. All other scalars are text.
var scalarKinds = map[string]Kind{"!!null": Null, "!!bool": Bool, "!!int": Int, "!!float": Fraction}

// expand converts a node and writes its aliases out. Its size must have been checked.
func expand(n *yaml.Node, warn WarnFunc) *Value {
	if n.Kind == yaml.AliasNode {
		return expand(n.Alias, ignoreWarning) // the warnings were given at the anchor
	}
	v := &Value{Kind: Text, At: Position{Line: n.Line, Column: n.Column}, Text: n.Value}
	switch n.Kind {
	case yaml.SequenceNode:
		v.Kind = List
		for _, item := range n.Content {
			v.Items = append(v.Items, expand(item, warn))
		}
	case yaml.MappingNode:
		v.Kind, v.Members = Mapping, membersOf(n, warn)
	default:
		if kind, ok := scalarKinds[n.ShortTag()]; ok {
			v.Kind = kind
		}
	}
	return v
}

// membersOf lets the last of equal keys count, also where a merge key (<<) brings them, as the service does.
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
