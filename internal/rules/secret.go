package rules

import (
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// HashingNames returns a copy of the Set that counts clients with secret keys under hashes of their
// keys. If namer is nil, it counts them under their keys. Sets derived from the result by With behave
// the same way. An entry with secret: true gets the hash as its id, so the rules do not reveal the
// key.
func (s *Set) HashingNames(namer *Namer) *Set {
	if namer == s.namer {
		return s
	}
	next := s.clone()
	next.namer = namer
	for id, e := range s.clients.all {
		if e.secret && namer != nil {
			hashed := EntityName{Kind: ClientEntity, Name: namer.Hash(id)}
			body, _ := cutSecret(e.body())
			again, _ := next.compile(hashed, body) // no problems: it was compiled before
			next.remove(EntityName{Kind: ClientEntity, Name: id})
			next.put(hashed, again)
		}
	}
	if namer != nil {
		next.hashListedKeys()
	}
	next.link()
	return next
}

// Names returns the Names setting with which the Set counts clients.
func (s *Set) Names() Names {
	if s.namer == nil {
		return PlainNames
	}
	return s.namer.names
}

// WithoutSecretClients returns a copy of the Set without the clients that have secret: true. The copy
// is safe to show to anyone.
func (s *Set) WithoutSecretClients() *Set {
	gone := map[EntityName][]byte{}
	for _, id := range s.SecretClients() {
		gone[EntityName{Kind: ClientEntity, Name: id}] = nil
	}
	for _, kind := range listKinds {
		for _, e := range s.SecretListEntries(kind) {
			gone[schema.ListEntryName(kind, e)] = nil
		}
	}
	if len(gone) == 0 {
		return s
	}
	next, _ := s.apply(sortedNames(gone), gone, (*Set).compile)
	return next
}

// SecretClients returns the sorted ids of the clients that have secret: true. A node's active rules
// have no such clients, because their ids have been replaced with hashes.
func (s *Set) SecretClients() []string {
	var ids []string
	for id, e := range s.clients.all {
		if e.secret {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func errSecret(text string) error {
	return schema.NewError([]Problem{{File: "clients", Line: 1, Column: 1, Field: "secret", Text: text}})
}

// EntryOf returns the name of the entry for the client with this key. It uses an alias of the key, or
// the key itself if no alias has an entry.
func (s *Set) EntryOf(key string) EntityName {
	for _, alias := range s.Aliases(key) {
		if s.clients.has(alias) {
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
		return s.placeOf(key, body), body, nil //nolint:nilerr // the write reports what is wrong with the body
	}
	canonical, secret := cutSecret(canonical)
	switch {
	case !secret, s.EntryOf(key).Name != key:
		return s.placeOf(key, body), canonical, nil
	case s.clients.has(key) && s.secretName(key) != key:
		return EntityName{}, nil, errSecret("cannot be set because the client already has an entry that is not secret; delete that entry first")
	}
	return EntityName{Kind: ClientEntity, Name: s.secretName(key)}, canonical, nil
}

// placeOf returns the name of a client's entry, or the name of a new entry with the given body.
func (s *Set) placeOf(key string, body []byte) EntityName {
	name := s.EntryOf(key)
	_, isMistake := s.networks.unused(key) // the write refuses it, but would not refuse its hash
	if !s.clients.has(name.Name) && !isMistake {
		name.Name = s.keyOfNewEntry(key, body)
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
