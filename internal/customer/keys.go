package rules

import (
	"encoding/json"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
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

// entryKey returns the name under which a new entry has a key.
func (s *Set) entryKey(key string) string { return s.hiding.Stored(s.StoredKey(key)) }

// LoggedKey returns the name that stands for a key in a log, if nothing tells whether the key is a credential.
func (s *Set) LoggedKey(key string) string { return s.hiding.Logged(s.StoredKey(key)) }

// secretName returns the name of an entry that says secret: true.
func (s *Set) secretName(key string) string {
	if s.namer != nil {
		return s.namer.Hash(key)
	}
	return hiding.Key(key)
}

// Aliases returns the names besides the key itself under which entries may have a key, in their order of precedence.
func (s *Set) Aliases(key string) []string {
	switch {
	case key == "":
		return nil
	case s.namer != nil:
		return []string{s.namer.Hash(key), keyname.Hide(key)}
	}
	return []string{keyname.Hide(key)}
}

// keyOfNewEntry is entryKey for a new entry with the given body, which may say "secret": false to keep its key
// readable. The name of an account stays readable too: it is no secret, and the caller gets a warning about it.
func (s *Set) keyOfNewEntry(key string, body []byte) string {
	var entry struct {
		Secret *bool `json:"secret"`
	}
	isReadable := json.Unmarshal(body, &entry) == nil && entry.Secret != nil && !*entry.Secret
	isInvalid := schema.NameProblem(EntityName{Kind: ClientEntity, Name: key}) != "" // the write has to refuse it
	if isReadable || isInvalid || s.get(EntityName{Kind: AccountEntity, Name: key}).exists() {
		return key
	}
	return s.entryKey(key)
}

// hashedNameBytes is the length of a hashed name.
const hashedNameBytes = len(HashedPrefix) + (hashBytes*8+5)/6

// mayHaveHashedEntry reports whether to look for a client's entry under the hash of a key that the request does not
// mark as a secret. Such an entry applies too, because [Set.StoredKey] cannot tell the two kinds of key apart.
func (s *Set) mayHaveHashedEntry(key string) bool {
	return s.namer != nil && s.clients.table.Len() > 0 && key != "" && !strings.HasPrefix(key, HashedPrefix)
}
