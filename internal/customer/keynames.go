package customer

import (
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

// KeyNames has room for the other names of a request's key, so that a check allocates none. Reuse it for many requests.
type KeyNames struct {
	// DistrustsKeys is for checks, whose keys visitors may choose. Without it, a request that is neither secret nor
	// claimed may have a hidden name in the place of its key, as the lookups of operators do.
	DistrustsKeys bool
	// HasHiddenEntry reports whether the latest search has found the client's entry under its hidden name.
	HasHiddenEntry bool

	key               [64]byte // that hidden belongs to; the name of a longer key is not remembered
	hidden            [24]byte
	keyLen, hiddenLen int
	hashed            [len(HashedPrefix) + (hashBytes*8+5)/6]byte
}

// Hidden returns the hidden name of a key. The result is valid until the next call. One check may need the name
// several times, so the latest is remembered.
func (n *KeyNames) Hidden(key string) []byte {
	if n.hiddenLen == 0 || n.keyLen > len(n.key) || string(n.key[:n.keyLen]) != key {
		copy(n.key[:], key)
		n.keyLen = len(key)
		n.hiddenLen = len(keyname.Append(n.hidden[:0], key))
	}
	return n.hidden[:n.hiddenLen]
}

// Hashed returns the hashed name of a key. The result is valid until the next call.
func (n *KeyNames) Hashed(namer *Namer, key string) []byte {
	return namer.AppendHash(n.hashed[:0], key)
}

// Own returns the name under which a request finds readable entries. Hidden names are no secret, so a visitor who
// sends one as a key must not get the entries of its customer. The result is then "".
func (n *KeyNames) Own(req *limit.Request) string {
	if strings.HasPrefix(req.Key, HashedPrefix) && (n.DistrustsKeys || req.Secret || req.Claimed) && keyname.IsHidden(req.Key) {
		return ""
	}
	return req.Key
}

// CountHidden returns 1 for a hidden name, and otherwise 0.
func CountHidden(name string) int {
	if keyname.IsHidden(name) {
		return 1
	}
	return 0
}

// HashedName returns the hashed name of a request's client, or nil if it has none. It is valid until names hashes another key.
func (n *Namer) HashedName(req *limit.Request, names *KeyNames) []byte {
	if n == nil || !req.Secret {
		return nil
	}
	return names.Hashed(n, req.Key)
}
