package yamlfile

import (
	"strings"

	"go.yaml.in/yaml/v4"
)

// SplitTightPairs reads {limit:5} as {limit: 5}, everywhere in n. In standard YAML, it is a key without a value.
func SplitTightPairs(n *yaml.Node) {
	for i, child := range n.Content {
		SplitTightPairs(child)
		isKey := n.Kind == yaml.MappingNode && n.Style == yaml.FlowStyle && i%2 == 0
		if !isKey || child.Kind != yaml.ScalarNode || child.Style != 0 || !isLeftOut(n.Content[i+1]) {
			continue
		}
		key, rest, _ := strings.Cut(child.Value, ":")
		if key == "" || rest == "" || strings.IndexAny(rest, "/#&*!") == 0 { // as in http://host and color:#fff
			continue
		}
		value := &yaml.Node{Kind: yaml.ScalarNode, Value: rest}
		value.Tag = value.ShortTag()
		if strings.IndexAny(rest, `"'`) == 0 {
			roots, err := parser{maxDepth: 1}.parse([]byte(rest))
			if err != nil {
				continue
			}
			value = roots[0]
		}
		value.Line, value.Column = child.Line, child.Column+len(key)+1
		child.Value, n.Content[i+1] = strings.TrimSpace(key), value
	}
}
