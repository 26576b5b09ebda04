package rules

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// HashingNames returns a copy of the Set that counts clients with secret keys under hashes of their
// keys. If namer is nil, it counts them under their keys. Sets derived from the result by With behave
// the same way. An entry with secret: true gets the hash as its id, so the rules do not reveal the
// key.
func (s *Set) HashingNames(namer *Namer) *Set {
	if namer == s.dir.keys.Namer {
		return s
	}
	return s.edited(func(next *Set) {
		next.dir.keys.Namer = namer
		if namer != nil {
			next.renameKeys(isSecret, namer.Hash)
		}
	})
}

// Keys returns how the Set names keys; see [Set.HashingNames] and [Set.WithHiding].
func (s *Set) Keys() hiding.Keys { return s.dir.keys }

// Names returns the Names setting with which the Set counts clients.
func (s *Set) Names() Names { return s.dir.keys.Namer.Names() }

// secrets returns the deletion of each client, and of each entry of a list, that has secret: true.
func (s *Set) secrets() map[EntityName][]byte {
	gone := map[EntityName][]byte{}
	for _, id := range s.SecretClients() {
		gone[EntityName{Kind: ClientEntity, Name: id}] = nil
	}
	for _, kind := range lists.Kinds {
		for e := range s.lists.All(kind) {
			if e.Secret {
				gone[schema.ListEntryName(kind, e)] = nil
			}
		}
	}
	return gone
}

// HasSecrets reports whether any client, or any entry of blocked or exempt, has secret: true.
func (s *Set) HasSecrets() bool { return len(s.secrets()) > 0 }

// WithoutSecretClients returns a copy of the Set without the entries that have secret: true. The copy
// is safe to show to anyone.
func (s *Set) WithoutSecretClients() *Set {
	gone := s.secrets()
	if len(gone) == 0 {
		return s
	}
	next, _ := s.apply(schema.SortedNames(maps.Keys(gone)), gone, (*Set).compile)
	return next
}

// SecretClients returns the sorted ids of the clients that have secret: true. A node's active rules
// have no such clients, because their ids have been replaced with hashes.
func (s *Set) SecretClients() []string {
	var ids []string
	for id, e := range s.dir.clients.all {
		if e.secret {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// EntryOf returns the name of the entry for the client with this key. It uses an alias of the key, or
// the key itself if no alias has an entry.
func (s *Set) EntryOf(key string) EntityName {
	for _, alias := range s.dir.keys.Aliases(key) {
		if s.dir.clients.has(alias) {
			return EntityName{Kind: ClientEntity, Name: alias}
		}
	}
	return EntityName{Kind: ClientEntity, Name: key}
}

// PlaceClient returns the name under which to store a client's new body, and the body without secret:
// true. An existing entry keeps its name. A new entry hides its key as the node's settings say, unless the body has
// "secret": false. The error is an *[Error] if the client cannot be stored as the body requests. A body
// that is not a valid client is returned unchanged.
func (s *Set) PlaceClient(key string, body []byte) (EntityName, []byte, error) {
	canonical, err := ParseClientBody(key, body)
	if err != nil {
		return s.dir.placeOf(s.EntryOf(key), key, body), body, nil //nolint:nilerr // the write reports what is wrong with the body
	}
	canonical, secret := cutSecret(canonical)
	switch {
	case !secret, s.EntryOf(key).Name != key:
		return s.dir.placeOf(s.EntryOf(key), key, body), canonical, nil
	case s.dir.clients.has(key) && s.dir.keys.Secret(key) != key:
		const text = "cannot be set because the client already has an entry that is not secret; delete that entry first"
		return EntityName{}, nil, schema.NewError([]Problem{{File: "clients", Line: 1, Column: 1, Field: "secret", Text: text}})
	}
	return EntityName{Kind: ClientEntity, Name: s.dir.keys.Secret(key)}, canonical, nil
}

// placeOf returns name if the client has that entry, or else the name of a new entry with the given body.
func (d *directory) placeOf(name EntityName, key string, body []byte) EntityName {
	_, isMistake := d.networks.unused(key) // the write refuses it, but would not refuse its hash
	isAccount := d.accounts.has(key)       // its name is no secret, and the caller gets a warning
	if !d.clients.has(name.Name) && !isMistake && !isAccount {
		name.Name = d.keys.InNewEntry(key, body)
	}
	return name
}

// cutSecret returns the canonical body of a client without secret: true, and whether it had that.
func cutSecret(canonical []byte) (body []byte, secret bool) {
	var client struct {
		Tier       string          `json:"tier,omitempty"`
		Account    string          `json:"account,omitempty"`
		Secret     bool            `json:"secret,omitempty"`
		BillingDay uint8           `json:"billing_day,omitempty"`
		Overrides  json.RawMessage `json:"overrides,omitempty"`
		Rules      json.RawMessage `json:"rules"`
	}
	if json.Unmarshal(canonical, &client) != nil || !client.Secret {
		return canonical, false
	}
	client.Secret = false
	return schema.Encode(client), true
}
