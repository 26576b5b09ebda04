// Package hiding puts hidden names in the place of the keys that rules name, because such a key may be a credential.
// Package keyname makes the names. This package knows where a key can occur in an entity or a message, and
// [Policy] says which keys a node hides.
package hiding

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// keyedHashBytes is the length of a name that a node with names: hashed gives a key.
const keyedHashBytes = 23

// Key returns the hidden name of a key. An IP address, a network and a name that already stands for a key are returned
// as they are.
func Key(key string) string {
	if !IsReadable(key) {
		return key
	}
	return keyname.Hide(key)
}

// IsReadable reports whether [Key] changes a key.
func IsReadable(key string) bool {
	if key == "" || IsKeyedHash(key) || keyname.IsHidden(key) {
		return false
	}
	text := address.CutKeyPrefix(key)
	if host, _, _ := strings.Cut(text, "/"); !address.IsPossible(host) {
		return true
	}
	_, isAddress := address.ParsePrefix(text)
	return !isAddress
}

// IsKeyedHash reports whether a name has the form that a node with names: hashed gives a key.
func IsKeyedHash(name string) bool {
	return len(name) == keyedHashBytes && strings.HasPrefix(name, "~")
}

// Policy says which keys a node hides. It is safe for concurrent use. A nil Policy hides none.
type Policy struct {
	hashesNames bool
	credentials atomic.Bool
	converted   atomic.Bool
	public      sync.Map // keys that an operator has marked with secret: false
}

// NewPolicy returns a Policy that hides nothing yet. A node that hashes names has its own way to hide keys, so it uses
// hidden names only in a cluster that already stores them.
func NewPolicy(hashesNames bool) *Policy { return &Policy{hashesNames: hashesNames} }

// ExpectCredentials says that the node's keys may be credentials.
func (p *Policy) ExpectCredentials() { p.credentials.Store(true) }

// MarkConverted says that the cluster stores hidden names.
func (p *Policy) MarkConverted() { p.converted.Store(true) }

// MarkPublic says that a key is no credential.
func (p *Policy) MarkPublic(key string) { p.public.Store(key, true) }

// IsConverted reports whether the cluster stores hidden names.
func (p *Policy) IsConverted() bool { return p != nil && p.converted.Load() }

// IsPublic reports whether [Policy.MarkPublic] was called for a key.
func (p *Policy) IsPublic(key string) bool {
	if p == nil {
		return false
	}
	_, isPublic := p.public.Load(key)
	return isPublic
}

// Hides reports whether the node hides keys.
func (p *Policy) Hides() bool {
	return p != nil && p.credentials.Load() && (!p.hashesNames || p.converted.Load())
}

// Logged returns the name that stands for a key in logs and in the history.
func (p *Policy) Logged(key string) string {
	if !p.Hides() || p.IsPublic(key) {
		return key
	}
	return Key(key)
}

// LoggedText is [Text] with the names of [Policy.Logged].
func (p *Policy) LoggedText(text string) string {
	if !p.Hides() {
		return text
	}
	return Text(text, p.Logged)
}

// LoggedTexts returns the [Policy.LoggedText] of each text.
func (p *Policy) LoggedTexts(texts []string) (logged []string) {
	for _, text := range texts {
		logged = append(logged, p.LoggedText(text))
	}
	return logged
}

// Stored returns the name under which a new entry has a key. That is the key itself until the store is converted.
func (p *Policy) Stored(key string) string {
	if !p.IsConverted() {
		return key
	}
	return p.Logged(key)
}
