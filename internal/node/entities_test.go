package node

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// These methods let tests name an entity without its kind.

func (n *Node) Limits(tier string) (body []byte, etag string, ok bool) {
	doc, ok := n.Entity(rules.EntityName{Kind: rules.TierEntity, Name: tier})
	return doc.Body, doc.ETag, ok
}

func (n *Node) Client(key string) (body []byte, etag string, ok bool) {
	doc, ok := n.Entity(rules.EntityName{Kind: rules.ClientEntity, Name: key})
	return doc.Body, doc.ETag, ok
}

func (n *Node) PutLimits(tier string, body []byte, p live.Precondition) (rulebook.Written, error) {
	return n.PutEntity(rules.EntityName{Kind: rules.TierEntity, Name: tier}, body, p)
}

func (n *Node) DeleteLimits(tier string, p live.Precondition) (rulebook.Written, error) {
	return n.DeleteEntity(rules.EntityName{Kind: rules.TierEntity, Name: tier}, p)
}

func (n *Node) PutAccount(name string, body []byte, p live.Precondition) (rulebook.Written, error) {
	return n.PutEntity(rules.EntityName{Kind: rules.AccountEntity, Name: name}, body, p)
}

func (n *Node) PutDomain(name string, body []byte, p live.Precondition) (rulebook.Written, error) {
	return n.PutEntity(rules.EntityName{Kind: rules.DomainEntity, Name: name}, body, p)
}
