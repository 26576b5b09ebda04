package admin

import (
	"encoding/json"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

func nameOf(of Entity) rules.EntityName {
	return rules.EntityName{Kind: rules.EntityKind(of.Kind), Name: of.Name}
}

// listDocument returns an entry of blocked or exempt, or the whole list if the name is empty.
func listDocument(n *node.Node, of Entity) (Document, bool) {
	name := nameOf(of)
	if of.Name == "" {
		tag := n.RulesETag() // first; see Editor.All
		return Document{ETag: tag, Body: n.Rules().ListJSON(name.Kind)}, true
	}
	body, etag, ok := n.ListEntry(name)
	stored, _ := n.Rules().FindListEntry(name) // ok is false for an invalid name
	return Document{Body: body, ETag: etag, Name: stored.Name}, ok
}

// BlockedFor implements Rules.
func (e *Editor) BlockedFor(reason string) (Document, error) {
	n, err := e.get()
	if err != nil {
		return Document{}, err
	}
	tag := n.RulesETag() // first; see Editor.All
	body, err := json.Marshal(map[rules.EntityKind]any{rules.BlockedEntity: n.BlockedFor(reason)})
	return Document{ETag: tag, Body: body}, err
}
