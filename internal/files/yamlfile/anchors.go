package yamlfile

import (
	"cmp"
	"fmt"

	"go.yaml.in/yaml/v4"
)

// Anchors has the anchors in the earlier parts of a file, to which the aliases of a later part may refer.
type Anchors struct {
	byName map[string]*yaml.Node
	sizes  map[*yaml.Node]Size // of the nodes that have an anchor
	total  Size                // of what all anchors and aliases stand for
}

// NewAnchors returns the Anchors for the first part of a file.
func NewAnchors() *Anchors {
	return &Anchors{byName: map[string]*yaml.Node{}, sizes: map[*yaml.Node]Size{}}
}

// Keep adds the anchors in a root that [LoadPart] has returned. The caller must leave their nodes intact.
//
// Each anchor stays in memory, and each alias is work for the caller. So Keep returns an *[Error] once the anchors and
// aliases of all parts stand for more than the given values or bytes.
func (a *Anchors) Keep(n *yaml.Node, most Size) error {
	if len(a.sizes) == 0 {
		return nil
	}
	if n.Anchor != "" {
		a.byName[n.Anchor] = n
	}
	size := a.sizes[cmp.Or(n.Alias, n)]
	a.total.Values += size.Values
	a.total.Bytes += size.Bytes
	if a.total.Values > most.Values || a.total.Bytes > most.Bytes {
		const format = "has anchors and aliases that stand for more than %d keys and values, or %d bytes; write the values out"
		return &Error{At: PositionOf(n), Text: fmt.Sprintf(format, most.Values, most.Bytes)}
	}
	for _, child := range n.Content {
		if err := a.Keep(child, most); err != nil {
			return err
		}
	}
	return nil
}

// aliasResolver is a plugin of the library that also finds the anchors of earlier parts.
type aliasResolver struct{ earlier, own map[string]*yaml.Node }

func (r *aliasResolver) NewAliasDataContext(yaml.AliasDataServices) (yaml.AliasDataContext, error) {
	return r, nil
}

func (r *aliasResolver) BeginDocument() error {
	r.own = map[string]*yaml.Node{}
	return nil
}

func (r *aliasResolver) DefineAnchor(name string, n *yaml.Node) error {
	r.own[name] = n
	return nil
}

func (r *aliasResolver) ResolveAlias(name string) (n *yaml.Node, found bool, err error) {
	n = cmp.Or(r.own[name], r.earlier[name])
	return n, n != nil, nil
}

func (r *aliasResolver) EndDocument() error { return nil }
