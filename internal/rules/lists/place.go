package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// SecretListEntries returns the entries of a list that have secret: true. A node's active rules have no such
// entries, because their keys have been replaced with hashes.
func (s *Set) SecretListEntries(kind EntityKind) []ListEntry {
	var secret []ListEntry
	for e := range s.list(kind).all {
		if e.Secret {
			secret = append(secret, e)
		}
	}
	return secret
}

// HasSecrets reports whether any client, or any entry of blocked or exempt, has secret: true.
func (s *Set) HasSecrets() bool {
	hasSecret := func(kind EntityKind) bool { return len(s.SecretListEntries(kind)) > 0 }
	return len(s.SecretClients()) > 0 || slices.ContainsFunc(listKinds, hasSecret)
}

// hashedEntry returns an entry with secret: true as a node stores it.
func (s *Set) hashedEntry(e ListEntry) ListEntry {
	e.Client = s.secretName(e.Client)
	e.Secret = false
	return e
}

// hashListedKeys replaces the secret keys in blocked and exempt with their hashes.
func (s *Set) hashListedKeys() {
	s.rewriteLists(func(e ListEntry) ListEntry {
		if e.Secret {
			return s.hashedEntry(e)
		}
		return e
	})
}

// storedEntry returns the entry with another name of its key or its IPv6 client if the list has such an entry, and
// otherwise e.
func (s *Set) storedEntry(kind EntityKind, e ListEntry) ListEntry {
	e.IP = s.storedIP(kind, e)
	for _, alias := range s.Aliases(e.Client) {
		renamed := e
		renamed.Client = alias
		renamed.Secret = false
		if s.get(schema.ListEntryName(kind, renamed)).exists() {
			return renamed
		}
	}
	return e
}

// FindListEntry returns the name under which an entry of blocked or exempt is stored, if there is such an entry.
// The argument may have any spelling of an address, and a key that is stored as a hash. The error is an
// *[Error] if the name is not valid; [ListEntry] describes the names.
func (s *Set) FindListEntry(name EntityName) (EntityName, error) {
	if strings.HasPrefix(name.Name, schema.DigestPrefix) {
		return name, nil
	}
	e, err := schema.ReadListRequest(name, []byte("{}"))
	if err != nil {
		return EntityName{}, err
	}
	return schema.ListEntryName(name.Kind, s.storedEntry(name.Kind, e)), nil
}

// PlaceListEntry reads a request to write an entry of blocked or exempt. It returns the entry to store, which
// has the hash of a secret key. A new entry hides its key as the node's settings say, unless the body has
// "secret": false.
// The error is an *[Error].
func (s *Set) PlaceListEntry(name EntityName, body []byte) (ListEntry, error) {
	e, err := schema.ReadListRequest(name, body)
	switch {
	case err != nil:
		return ListEntry{}, err
	case !e.Secret:
		e = s.storedEntry(name.Kind, e)
		if !s.get(schema.ListEntryName(name.Kind, e)).exists() {
			e.Client = s.keyOfNewEntry(e.Client, body)
		}
	case s.get(schema.ListEntryName(name.Kind, e)).exists() && s.secretName(e.Client) != e.Client:
		return ListEntry{}, errListSecret(name.Kind, "cannot be set because the client already has an entry that is not secret; delete that entry first")
	default:
		e = s.storedEntry(name.Kind, e)
		if e.Secret {
			e = s.hashedEntry(e)
		}
	}
	return e, nil
}

func errListSecret(kind EntityKind, text string) error {
	return schema.NewError([]Problem{{File: string(kind), Line: 1, Column: 1, Field: "secret", Text: text}})
}
