package stats

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// MaxMappingBytes is the size of the largest mapping: about a thousand rules. The YAML parser needs up to
// 200 times as much memory.
const MaxMappingBytes = 256 << 10

// Further limits of a mapping, with its aliases written out.
const (
	maxMappingLevels   = 32
	maxExpandedMapping = 2 * MaxMappingBytes
)

// checkMapping refuses a mapping that is over a limit, before its aliases are expanded and its patterns compiled.
func checkMapping(mapping string) error {
	if len(mapping) > MaxMappingBytes {
		return fmt.Errorf("the mapping has %d bytes; at most %d are allowed", len(mapping), MaxMappingBytes)
	}
	var root yaml.Node
	if err := yaml.Unmarshal([]byte(mapping), &root); err != nil {
		return err
	}
	room := maxExpandedMapping
	return checkNode(&root, 0, &room)
}

// checkNode subtracts the size of a node and its children from room.
func checkNode(n *yaml.Node, level int, room *int) error {
	*room -= 1 + len(n.Value)
	switch {
	case *room < 0:
		return fmt.Errorf("the mapping has more than %d bytes after its aliases are expanded", maxExpandedMapping)
	case level > maxMappingLevels:
		return fmt.Errorf("line %d: the mapping is nested more than %d levels deep", n.Line, maxMappingLevels)
	case n.Kind == yaml.AliasNode:
		return checkNode(n.Alias, level, room)
	}
	for _, child := range n.Content {
		if err := checkNode(child, level+1, room); err != nil {
			return err
		}
	}
	return nil
}
