package rulebook

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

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
	for _, other := range b.entriesOfClient(key) {
		if other != name && err == nil {
			_, err = change(other, p)
		}
	}
	return written, err
}

// entriesOfClient returns the names of all entries that the client with this key has.
func (b *Book) entriesOfClient(key string) (names []rules.EntityName) {
	for _, spelling := range append(b.Rules().Keys().Aliases(key), key) {
		name := rules.EntityName{Kind: rules.ClientEntity, Name: spelling}
		if _, _, exists := b.cfg.Rules.Entity(name); exists {
			names = append(names, name)
		}
	}
	return names
}
