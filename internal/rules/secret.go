package rules

import (
	"maps"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// HashingNames returns a copy of the Set that counts clients with secret keys under hashes of their
// keys. If namer is nil, it counts them under their keys. Sets derived from the result by With behave
// the same way. An entry with secret: true gets the hash as its id, so the rules do not reveal the
// key.
func (s *Set) HashingNames(namer *Namer) *Set {
	if namer == s.Keys().Namer {
		return s
	}
	return s.edited(func(next *Set) {
		next.editTable().SetKeys(hiding.Keys{Namer: namer, Hiding: s.Keys().Hiding})
		if namer != nil {
			next.renameKeys(isSecret, namer.Hash)
		}
	})
}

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
	next, _ := s.apply(schema.SortedNames(maps.Keys(gone)), gone, nil)
	return next
}
