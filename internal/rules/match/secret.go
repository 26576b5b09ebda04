package match

import (
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Keys returns how the Table names keys.
func (s *Table) Keys() hiding.Keys { return s.dir.keys }

// Names returns the Names setting with which the Table counts clients.
func (s *Table) Names() customer.Names { return s.dir.keys.Namer.Names() }

// SecretClients returns the sorted ids of the clients that have secret: true. A node's active rules
// have no such clients, because their ids have been replaced with hashes.
func (s *Table) SecretClients() []string {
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
func (s *Table) EntryOf(key string) schema.EntityName {
	for _, alias := range s.dir.keys.Aliases(key) {
		if s.dir.clients.has(alias) {
			return schema.EntityName{Kind: schema.ClientEntity, Name: alias}
		}
	}
	return schema.EntityName{Kind: schema.ClientEntity, Name: key}
}

// PlaceClient returns the name under which to store a client's new body, and the body without secret:
// true. An existing entry keeps its name. A new entry hides its key as the node's settings say, unless the body has
// "secret": false. The error is an *[schema.Error] if the client cannot be stored as the body requests. A body
// that is not a valid client is returned unchanged.
func (s *Table) PlaceClient(key string, body []byte) (schema.EntityName, []byte, error) {
	canonical, err := schema.CanonicalBody(schema.EntityName{Kind: schema.ClientEntity, Name: key}, body)
	if err != nil {
		return s.dir.placeOf(s.EntryOf(key), key, body), body, nil //nolint:nilerr // the write reports what is wrong with the body
	}
	canonical, secret := cutSecret(canonical)
	switch {
	case !secret, s.EntryOf(key).Name != key:
		return s.dir.placeOf(s.EntryOf(key), key, body), canonical, nil
	case s.dir.clients.has(key) && s.dir.keys.Secret(key) != key:
		const text = "cannot be set because the client already has an entry that is not secret; delete that entry first"
		return schema.EntityName{}, nil, schema.NewError([]schema.Problem{{File: "clients", Line: 1, Column: 1, Field: "secret", Text: text}})
	}
	return schema.EntityName{Kind: schema.ClientEntity, Name: s.dir.keys.Secret(key)}, canonical, nil
}

// placeOf returns name if the client has that entry, or else the name of a new entry with the given body.
func (d *directory) placeOf(name schema.EntityName, key string, body []byte) schema.EntityName {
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

// RenameClients gives the chosen clients other names of their keys, and reports whether there are any.
func (ed Editor) RenameClients(isChosen func(key string, secret bool) bool, rename hiding.Func) (changed bool) {
	before := ed.dir.clients // the changes leave this copy alone
	for id, e := range before.all {
		if !isChosen(id, e.secret) || !e.secret && !hiding.IsReadable(id) {
			continue
		}
		renamed := schema.EntityName{Kind: schema.ClientEntity, Name: rename(id)}
		if e.secret || len(e.warnings) > 0 { // warnings name their client
			body, _ := cutSecret(e.body())
			e, _ = ed.compile(renamed, body, nil) // no problems: it was compiled before
		}
		ed.Remove(schema.EntityName{Kind: schema.ClientEntity, Name: id})
		ed.put(renamed, e)
		changed = true
	}
	return changed
}
