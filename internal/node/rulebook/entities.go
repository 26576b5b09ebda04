package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
)

// TierJSON is the rules of one tier; false when there is no such tier.
func (b *Book) TierJSON(tier string) ([]byte, bool) { return b.rules.Shared().TierJSON(tier) }

// Limits is a tier's rules as they were written, and their entity tag; false when there
// is no such tier.
func (b *Book) Limits(tier string) (body []byte, etag string, ok bool) {
	return b.rules.Entity(tierOf(tier))
}

// PutLimits replaces a tier, or sets one of its rules; see [rules.ParseTierBody]. It returns when
// all members enforce the change and have stored it, but waits for them for at most 3 seconds. A node
// makes one change at a time, so the call may first wait for earlier changes. The
// result's Confirmation says which members are missing. The change survives a restart of all nodes if
// they have data directories.
func (b *Book) PutLimits(tier string, body []byte, p live.Precondition) (Written, error) {
	return b.put(tierOf(tier), body, p)
}

// DeleteLimits deletes a tier that no client is in.
func (b *Book) DeleteLimits(tier string, p live.Precondition) (Written, error) {
	return b.delete(tierOf(tier), p)
}

func tierOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.TierEntity, Name: name}
}

// Client is a client's own rules and tier as they were written, and their entity tag;
// false when it has none.
func (b *Book) Client(id string) (body []byte, etag string, ok bool) {
	return b.rules.Entity(b.Rules().EntryOf(id))
}

// PutClient replaces a client's tier and rules.
func (b *Book) PutClient(id string, body []byte, p live.Precondition) (Written, error) {
	return b.write(p, func() (Written, error) {
		name, body, err := b.Rules().PlaceClient(id, body)
		if err != nil {
			return Written{}, err
		}
		return b.writeClient(id, name, p, func(name rules.EntityName, p live.Precondition) (Written, error) {
			return b.putHere(name, body, p)
		})
	})
}

// DeleteClient deletes a client's entry.
func (b *Book) DeleteClient(id string, p live.Precondition) (Written, error) {
	return b.write(p, func() (Written, error) { return b.writeClient(id, b.Rules().EntryOf(id), p, b.deleteHere) })
}

// writeClient changes the entry of the client with this key. A restore or a merge of clusters can leave a client with
// entries under several names. The change then goes to all, because requests that are not secret use the readable one.
func (b *Book) writeClient(key string, name rules.EntityName, p live.Precondition, change func(rules.EntityName, live.Precondition) (Written, error)) (Written, error) {
	written, err := change(name, p)
	p.IfMatch, p.IfNoneMatch = "", "" // the caller's condition is about the first entry
	for _, spelling := range append(b.Rules().Keys().Aliases(key), key) {
		other := rules.EntityName{Kind: rules.ClientEntity, Name: spelling}
		if _, _, exists := b.rules.Entity(other); exists && other != name && err == nil {
			_, err = change(other, p)
		}
	}
	return written, err
}

// Account returns an account's entry and its entity tag. It returns false if there is none.
func (b *Book) Account(name string) (body []byte, etag string, ok bool) {
	return b.rules.Entity(accountOf(name))
}

// PutAccount replaces an account's entry.
func (b *Book) PutAccount(name string, body []byte, p live.Precondition) (Written, error) {
	return b.put(accountOf(name), body, p)
}

// DeleteAccount deletes an account's entry.
func (b *Book) DeleteAccount(name string, p live.Precondition) (Written, error) {
	return b.delete(accountOf(name), p)
}

func accountOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.AccountEntity, Name: name}
}

// Domain is a domain's entries as they were written, and their entity tag; false when there is none.
func (b *Book) Domain(name string) (body []byte, etag string, ok bool) {
	return b.rules.Entity(domainOf(name))
}

// PutDomain replaces a domain.
func (b *Book) PutDomain(name string, body []byte, p live.Precondition) (Written, error) {
	return b.put(domainOf(name), body, p)
}

// DeleteDomain deletes a domain.
func (b *Book) DeleteDomain(name string, p live.Precondition) (Written, error) {
	return b.delete(domainOf(name), p)
}

func domainOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.DomainEntity, Name: name}
}
