package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// A Document is an entity as it is stored.
type Document struct {
	Body []byte // canonical JSON
	ETag string // with its quotes
	Name string // for a key that is stored under a hash, it has that hash
}

// Entity returns an entity of any kind. Its name may have a key in the place of the key's hash. It returns false if
// there is no such entity.
func (b *Book) Entity(name rules.EntityName) (doc Document, exists bool) {
	var err error
	switch name.Kind {
	case rules.RaiseEntity:
		return b.raiseDocument(name.Name)
	case rules.ClientEntity:
		name = b.Rules().EntryOf(name.Name)
	case rules.BlockedEntity, rules.ExemptEntity:
		name, err = b.Rules().Lists().Find(name)
	}
	if err != nil {
		return Document{}, false
	}
	body, etag, exists := b.cfg.Rules.Entity(name)
	return Document{Body: body, ETag: etag, Name: name.Name}, exists
}

// PutEntity adds or replaces an entity of any kind. For a tier, the body may also be one of its rules; see
// [schema.CanonicalTier].
//
// It returns when all members enforce the change and have stored it, but waits for them for at most 3 seconds. A node
// makes one change at a time, so the call may first wait for earlier changes. The result's Confirmation says which
// members are missing. The change survives a restart of all nodes if they have data directories.
func (b *Book) PutEntity(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	switch name.Kind {
	case rules.RaiseEntity:
		return b.PutRaise(name.Name, body, p)
	case rules.ClientEntity:
		return b.PutClient(name.Name, body, p)
	case rules.BlockedEntity, rules.ExemptEntity:
		return b.PutListEntry(name, body, p)
	case rules.RegionsEntity:
		return b.PutRegions(body, p)
	}
	return b.put(name, body, p)
}

// DeleteEntity deletes an entity of any kind, and waits like [Book.PutEntity]. A tier must have no clients. Without
// its list of regions, a cluster keeps enforcing only its share of global limits.
func (b *Book) DeleteEntity(name rules.EntityName, p live.Precondition) (Written, error) {
	switch name.Kind {
	case rules.RaiseEntity:
		return b.deleteRaise(name.Name, p)
	case rules.ClientEntity:
		return b.DeleteClient(name.Name, p)
	case rules.BlockedEntity, rules.ExemptEntity:
		return b.DeleteListEntry(name, p)
	}
	return b.write(p, func() (Written, error) { return b.deleteHere(name, p) })
}

// TierJSON is the rules of one tier; false when there is no such tier.
func (b *Book) TierJSON(tier string) ([]byte, bool) { return b.cfg.Rules.Shared().TierJSON(tier) }
