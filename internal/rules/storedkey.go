package rules

import (
	"encoding/json"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/address"
)

// StoredKey returns the name under which a change through the admin API may store or log a client's key. With
// [HashedNames], that is the hash of the key, because nothing tells whether a key without usage is a secret. An IP
// address, a network and a hash are returned as they are, and so is every key with another [Names] setting.
func (s *Set) StoredKey(key string) string {
	_, isAddress := address.ParsePrefix(address.CutKeyPrefix(key))
	if s.Names() != HashedNames || key == "" || isAddress || strings.HasPrefix(key, HashedPrefix) {
		return key
	}
	return s.namer.Hash(key)
}

// keyOfNewEntry is StoredKey for a new entry with the given body, which may say "secret": false to keep its key
// readable. The name of an account stays readable too: it is no secret, and the caller gets a warning about it.
func (s *Set) keyOfNewEntry(key string, body []byte) string {
	var entry struct {
		Secret *bool `json:"secret"`
	}
	isReadable := json.Unmarshal(body, &entry) == nil && entry.Secret != nil && !*entry.Secret
	if isReadable || s.get(EntityName{Kind: AccountEntity, Name: key}).exists() {
		return key
	}
	return s.StoredKey(key)
}

// hashedNameBytes is the length of a hashed name.
const hashedNameBytes = len(HashedPrefix) + (hashBytes*8+5)/6

// mayHaveHashedEntry reports whether to look for a client's entry under the hash of a key that the request does not
// mark as a secret. Such an entry applies too, because [Set.StoredKey] cannot tell the two kinds of key apart.
func (s *Set) mayHaveHashedEntry(key string) bool {
	return s.namer != nil && s.clients.table.Len() > 0 && key != "" && !strings.HasPrefix(key, HashedPrefix)
}
