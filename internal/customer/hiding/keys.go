package hiding

import (
	"encoding/json"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// Keys says under which names a node stores and logs keys. The zero value keeps them as they are.
type Keys struct {
	Namer  *customer.Namer // nil with PlainNames
	Hiding *Policy
}

// Stored returns the name under which a change through the admin API may store or log a client's key. With
// [customer.HashedNames], that is the hash of the key, because nothing tells whether a key without usage is a secret. An IP
// address, a network and a hash are returned as they are, and so is every key with another [customer.Names] setting.
func (k Keys) Stored(key string) string {
	_, isAddress := address.ParsePrefix(address.CutKeyPrefix(key))
	if k.Namer.Names() != customer.HashedNames || key == "" || isAddress || strings.HasPrefix(key, customer.HashedPrefix) {
		return key
	}
	return k.Namer.Hash(key)
}

// InEntry returns the name under which a new entry has a key.
func (k Keys) InEntry(key string) string { return k.Hiding.Stored(k.Stored(key)) }

// Logged returns the name that stands for a key in a log, if nothing tells whether the key is a credential.
func (k Keys) Logged(key string) string { return k.Hiding.Logged(k.Stored(key)) }

// Secret returns the name of an entry that says secret: true.
func (k Keys) Secret(key string) string {
	if k.Namer != nil {
		return k.Namer.Hash(key)
	}
	return Key(key)
}

// Aliases returns the names besides the key itself under which entries may have a key, in their order of precedence.
func (k Keys) Aliases(key string) []string {
	switch {
	case key == "":
		return nil
	case k.Namer != nil:
		return []string{k.Namer.Hash(key), keyname.Hide(key)}
	}
	return []string{keyname.Hide(key)}
}

// InNewEntry is InEntry for a new entry with the given body, which may say "secret": false to keep its key readable.
func (k Keys) InNewEntry(key string, body []byte) string {
	var entry struct {
		Secret *bool `json:"secret"`
	}
	isReadable := json.Unmarshal(body, &entry) == nil && entry.Secret != nil && !*entry.Secret
	isInvalid := schema.NameProblem(schema.EntityName{Kind: schema.ClientEntity, Name: key}) != "" // the write has to refuse it
	if isReadable || isInvalid {
		return key
	}
	return k.InEntry(key)
}
