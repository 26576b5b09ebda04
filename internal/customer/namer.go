package customer

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/limit"
)

// Names selects the name under which a client is counted if its key is a secret; see
// [limit.Request].Secret.
type Names uint8

const (
	PlainNames  Names = iota // the key
	BothNames                // both, so that no client gets a fresh quota while a cluster switches between them
	HashedNames              // a hash of the key
)

var namesTexts = [...]string{PlainNames: "plain", BothNames: "both", HashedNames: "hashed"}

// String returns the value as written in settings.
func (n Names) String() string { return namesTexts[n] }

// ParseNames parses what String returns, in any letter case.
func ParseNames(text string) (Names, error) {
	for n, is := range namesTexts {
		if strings.EqualFold(strings.TrimSpace(text), is) {
			return Names(n), nil
		}
	}
	return 0, fmt.Errorf("is %.20q; want plain, both or hashed", text)
}

// HashedPrefix begins every hashed client name. A key that is not a secret must not begin with it,
// because a client could otherwise use up another client's quota.
const HashedPrefix = "~"

// Namer hashes the keys of clients. It is safe for concurrent use.
type Namer struct {
	names  Names
	by     atomic.Pointer[HashKey]
	former atomic.Pointer[[]*HashKey] // see SetFormerKeys
}

// HashKey is the key of a Namer, ready for use.
type HashKey struct {
	key  [16]byte
	macs sync.Pool // of *mac
}

// mac is an HMAC with its buffers, so that a name costs no allocation.
type mac struct {
	hash.Hash
	key, sum []byte
}

// NewNamer returns a Namer for BothNames or HashedNames. All nodes of a cluster must use the same key,
// and must keep it for as long as counters exist.
func NewNamer(names Names, key [16]byte) *Namer {
	n := &Namer{names: names}
	n.by.Store(newHashKey(key))
	return n
}

func newHashKey(key [16]byte) *HashKey {
	return &HashKey{key, sync.Pool{New: func() any { return &mac{Hash: hmac.New(sha256.New, key[:])} }}}
}

// Names returns the setting with which clients are counted. For a nil Namer, that is PlainNames.
func (n *Namer) Names() Names {
	if n == nil {
		return PlainNames
	}
	return n.names
}

// SetKey replaces the key and reports whether it changed. If it changed, Sets must be rebuilt, because
// their entries for clients with secret: true depend on the key.
func (n *Namer) SetKey(key [16]byte) bool {
	if n.by.Load().key == key {
		return false
	}
	n.by.Store(newHashKey(key))
	return true
}

// hashBytes is how much of the HMAC a name has. Two keys of one cluster have the same with a
// probability that is beyond any number of clients.
const hashBytes = 16

// AppendHash appends the hashed name of the client with this key.
func (n *Namer) AppendHash(dst []byte, key string) []byte {
	return n.by.Load().AppendHash(dst, key)
}

// AppendHash is [Namer.AppendHash] with this hash key.
func (k *HashKey) AppendHash(dst []byte, key string) []byte {
	m := k.macs.Get().(*mac)
	m.Reset()
	m.key = append(m.key[:0], key...)
	m.Write(m.key)
	m.sum = m.Sum(m.sum[:0])
	dst = base64.RawURLEncoding.AppendEncode(append(dst, HashedPrefix...), m.sum[:hashBytes])
	clear(m.key)
	k.macs.Put(m)
	return dst
}

// Name returns the name under which the client of a request is counted. With BothNames, it returns the
// hashed name.
func (n *Namer) Name(req *limit.Request) string {
	if n == nil || !req.Secret {
		return req.Key
	}
	return n.Hash(req.Key)
}

// Hash returns the hashed name of the client with this key.
func (n *Namer) Hash(key string) string { return string(n.AppendHash(nil, key)) }

// Check returns an error if the request's key looks like a hashed name. A nil Namer accepts all keys.
func (n *Namer) Check(req *limit.Request) error {
	if n != nil && !req.Secret && strings.HasPrefix(req.Key, HashedPrefix) {
		return &limit.InputError{Field: "key", Problem: "must not begin with " + HashedPrefix + ", which marks the hashes of secret keys"}
	}
	return nil
}

// SetFormerKeys sets the hash keys of clusters that have merged into this cluster and still have
// counters. A hash cannot be converted to another key, so a client is also counted under its hash with
// each of these keys. SetFormerKeys must not be called concurrently with itself.
func (n *Namer) SetFormerKeys(keys [][16]byte) {
	same := func(has *HashKey, key [16]byte) bool { return has.key == key }
	if slices.EqualFunc(n.FormerKeys(), keys, same) {
		return
	}
	former := each.Map(keys, newHashKey)
	n.former.Store(&former)
}

// FormerKeys returns the keys of [Namer.SetFormerKeys].
func (n *Namer) FormerKeys() []*HashKey {
	former := n.former.Load()
	if former == nil {
		return nil
	}
	return *former
}
