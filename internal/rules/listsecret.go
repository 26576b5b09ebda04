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

// hashedEntry returns the entry as a node that hashes names stores it.
func (s *Set) hashedEntry(e ListEntry) ListEntry {
	e.Client = s.namer.Hash(e.Client)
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

// storedEntry returns the entry with the hash of its key if the list has such an entry, and otherwise e.
func (s *Set) storedEntry(kind EntityKind, e ListEntry) ListEntry {
	if s.namer == nil || e.Client == "" {
		return e
	}
	if hashed := s.hashedEntry(e); s.get(schema.ListEntryName(kind, hashed)).exists() {
		return hashed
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
// has the hash of a secret key. A new entry gets its key from [Set.StoredKey], unless the body has "secret": false.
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
	case s.namer == nil:
		return ListEntry{}, errListSecret(name.Kind, "requires nodes that hash names; start them with names: hashed")
	case s.get(schema.ListEntryName(name.Kind, e)).exists():
		return ListEntry{}, errListSecret(name.Kind, "cannot be set because the client already has an entry that is not secret; delete that entry first")
	default:
		e = s.hashedEntry(e)
	}
	return e, nil
}

func errListSecret(kind EntityKind, text string) error {
	return schema.NewError([]Problem{{File: string(kind), Line: 1, Column: 1, Field: "secret", Text: text}})
}
