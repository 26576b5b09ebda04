// Package countername spells the key in the name of a counter, so that no credential is stored.
//
// Package rules makes names that have the client's key as it is. Releases up to 0.8.0 have stored those, so they are
// called legacy names. A cluster stores a name in one of four spellings, which all stand for the same counter:
//
//	Hidden    the key's hidden name, from package keyname
//	Readable  a mark and the key
//	Secret    another mark and the key's hidden name
//	Linked    the spelling Secret, followed by the key's keyed hash
//
// IP addresses, and the keyed hashes of `names: hashed`, have only their legacy spelling.
package countername

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"strings"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/base/preflight"
)

// Spelling says how a name has its key. When two spellings of a counter meet, the greater one is kept.
type Spelling uint8

const (
	// Hidden is for a key that may or may not be a credential. It is also the spelling of a name without a key.
	Hidden Spelling = iota
	// Readable is for a key that a request has not marked as a credential.
	Readable
	// Secret is for a key that a request has marked as a credential.
	Secret
	// Linked is Secret on a node with names: both. It lets an export find the counter under the key's keyed hash.
	Linked
)

// No key begins with one of these bytes, because keys are UTF-8.
const (
	readableMark = 0xff
	secretMark   = 0xfe
)

// A keyed hash is a tilde and 22 characters.
const keyedHashBytes = 23

// parsed is a name with the places of its key. A client's own rule that counts by client has the key twice.
type parsed struct {
	name   []byte
	key    []byte // with its mark; nil if the name has none
	places [2]struct{ start, end int }
	count  int
}

// parse finds the key. The format of names is described in package rules.
func parse(name []byte) (p parsed) {
	p.name = name
	rest, _ := preflight.CutCounter(name)
	tier, rest := CutPart(rest)
	if len(tier) == 0 {
		rest = p.cutKey(rest)
		if len(p.key) == 0 {
			return parsed{name: name}
		}
	}
	_, rest = CutPart(rest) // the rule
	_, rest = CutPart(rest) // the algorithm
	before := -1            // how many values precede the key
	for i := 0; ; i++ {
		var label []byte
		label, rest = CutPart(rest)
		if len(label) == 0 {
			break
		}
		if string(label) == "client" {
			before = i
		}
	}
	if before < 0 {
		return p
	}
	for range before {
		_, rest = CutPart(rest)
	}
	if p.cutKey(rest); len(p.key) == 0 {
		return parsed{name: name}
	}
	return p
}

// CutPart returns the first part and what follows. Both are empty if there is no valid part.
func CutPart(name []byte) (part, rest []byte) {
	n, size := binary.Uvarint(name)
	if size <= 0 || n > uint64(len(name)-size) {
		return nil, nil
	}
	return name[size:][:n], name[size:][n:]
}

// cutKey notes that the first part of tail is the key, and returns what follows.
func (p *parsed) cutKey(tail []byte) (rest []byte) {
	p.key, rest = CutPart(tail)
	p.places[p.count].start = len(p.name) - len(tail)
	p.places[p.count].end = len(p.name) - len(rest)
	p.count++
	return rest
}

func (p *parsed) spelling() Spelling {
	switch {
	case p.key == nil:
	case p.key[0] == readableMark:
		return Readable
	case p.key[0] == secretMark && len(p.key) > 1+keyedHashBytes: // a hidden name is shorter than a keyed hash
		return Linked
	case p.key[0] == secretMark:
		return Secret
	}
	return Hidden
}

// bareKey returns the key or its hidden name, without a mark.
func (p *parsed) bareKey() []byte {
	switch p.spelling() {
	case Hidden:
		return p.key
	case Linked:
		return p.key[1 : len(p.key)-keyedHashBytes]
	case Readable, Secret:
	}
	return p.key[1:]
}

// appendWith appends the name with another key, in the given spelling. The key is all that follows the mark.
func (p *parsed) appendWith(dst, key []byte, s Spelling) []byte {
	done := 0
	for _, place := range p.places[:p.count] {
		dst = append(dst, p.name[done:place.start]...)
		switch s {
		case Hidden:
			dst = binary.AppendUvarint(dst, uint64(len(key)))
		case Readable:
			dst = append(binary.AppendUvarint(dst, uint64(len(key)+1)), readableMark)
		case Secret, Linked:
			dst = append(binary.AppendUvarint(dst, uint64(len(key)+1)), secretMark)
		}
		dst = append(dst, key...)
		done = place.end
	}
	return append(dst, p.name[done:]...)
}

// appendSpelled appends the name in a spelling. The name must have its key readable.
func (p *parsed) appendSpelled(dst []byte, s Spelling) []byte {
	if s == Readable {
		return p.appendWith(dst, p.bareKey(), s)
	}
	var room [32]byte
	return p.appendWith(dst, keyname.Append(room[:0], p.bareKey()), s)
}

func (p *parsed) isLegacy() bool {
	return p.key != nil && p.spelling() == Hidden && HasSpellings(view(p.key))
}

// view returns text as a string without copying it. The caller must not keep the result.
func view(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) } //nolint:gosec // every new counter would allocate

// mayHaveMark is much faster than parse.
func mayHaveMark(name []byte) bool {
	return bytes.IndexByte(name, readableMark) >= 0 || bytes.IndexByte(name, secretMark) >= 0
}

// SpellingOf returns the spelling of a name. It is Hidden for a legacy name.
func SpellingOf(name []byte) Spelling {
	if !mayHaveMark(name) {
		return Hidden
	}
	p := parse(name)
	return p.spelling()
}

// MayBeSecret is a quick test that is true for every name in the spellings Secret and Linked, and for few others.
func MayBeSecret(name []byte) bool { return bytes.IndexByte(name, secretMark) >= 0 }

// MayBeLinked is a quick test that is true for every name in the spelling Linked, and for few others.
func MayBeLinked(name []byte) bool {
	return bytes.IndexByte(name, '~') != bytes.LastIndexByte(name, '~')
}

// LinkedHash returns the keyed hash in a name with the spelling Linked, or "".
func LinkedHash(name []byte) string {
	p := parse(name)
	if p.spelling() != Linked {
		return ""
	}
	return string(p.key[len(p.key)-keyedHashBytes:])
}

// IsLegacy reports whether a name has its key as package rules has put it there, although the key has other spellings.
func IsLegacy(name []byte) bool {
	p := parse(name)
	return p.isLegacy()
}

// IsSpelled reports whether a name has its key in one of the spellings.
func IsSpelled(name []byte) bool {
	p := parse(name)
	return p.spelling() != Hidden || keyname.IsHidden(view(p.key))
}

// Spell returns a legacy name in the given spelling. It returns any other name as it is.
func Spell(name []byte, s Spelling) []byte {
	p := parse(name)
	if !p.isLegacy() {
		return name
	}
	return p.appendSpelled(nil, s)
}

// AppendForKey appends the spelling of a name that package rules has made for a request with this key. It returns
// false if the name does not have the key, or if the key is an IP address. Only the spelling Linked needs keyedHash.
//
// A key that looks like a hidden name is hidden again, so that nobody can use up the quota of that name's client.
func AppendForKey(dst, name []byte, key string, s Spelling, keyedHash []byte) (_ []byte, ok bool) {
	p := parse(name)
	if p.key == nil || string(p.key) != key || IsAddress(key) {
		return dst, false
	}
	if s == Readable && keyname.IsHidden(key) {
		s = Secret
	}
	if s == Linked {
		var room [64]byte
		return p.appendWith(dst, append(keyname.Append(room[:0], key), keyedHash...), s), true
	}
	return p.appendSpelled(dst, s), true
}

// Identity returns the name in the spelling Hidden, which is the same for all spellings of a counter. It returns a
// legacy name as it is. If the result differs from name, it is appended to room, which may be nil.
func Identity(room, name []byte) []byte {
	if !mayHaveMark(name) {
		return name
	}
	p := parse(name)
	switch p.spelling() {
	case Readable:
		return p.appendSpelled(room, Hidden)
	case Secret, Linked:
		return p.appendWith(room, p.bareKey(), Hidden)
	case Hidden:
	}
	return name
}

// Unmarked returns a name as package rules would make it for the key or the hidden name in it.
func Unmarked(name []byte) []byte {
	if !mayHaveMark(name) {
		return name
	}
	p := parse(name)
	if p.spelling() == Hidden {
		return name
	}
	return p.appendWith(nil, p.bareKey(), Hidden)
}

// Key returns the key or the hidden name in a name, or "".
func Key(name []byte) string {
	p := parse(name)
	return string(p.bareKey())
}

// WithKey returns a name as package rules would make it for another key. The name must have a key.
func WithKey(name []byte, key string) []byte {
	p := parse(name)
	return p.appendWith(nil, []byte(key), Hidden)
}

// Same reports whether two names without marks differ at most in that one has the hidden name of the other's key.
func Same(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	return IsSpelled(a) != IsSpelled(b) && bytes.Equal(Spell(a, Hidden), Spell(b, Hidden))
}

// ReadablePart returns a key as the names in the spelling Readable contain it.
func ReadablePart(key string) []byte {
	part := append(binary.AppendUvarint(nil, uint64(len(key)+1)), readableMark)
	return append(part, key...)
}

// HasSpellings reports whether a key can be hidden. That is false for an IP address, and for a hash.
func HasSpellings(key string) bool {
	isKeyedHash := len(key) == keyedHashBytes && key[0] == '~'
	return key != "" && !isKeyedHash && !keyname.IsHidden(key) && !IsAddress(key)
}

// HideKey returns what stands for a key in the spelling Hidden.
func HideKey(key string) string {
	if !HasSpellings(key) {
		return key
	}
	return keyname.Hide(key)
}

// IsAddress reports whether a key is an IP address or a network, with or without the prefix that servers add.
func IsAddress(key string) bool {
	if key == address.UnknownKey {
		return true
	}
	text := strings.TrimPrefix(key, address.KeyPrefix)
	if !hasAddressForm(text) { // an error would allocate
		return false
	}
	text, _, _ = strings.Cut(text, "/")
	_, err := netip.ParseAddr(text)
	return err == nil
}

func hasAddressForm(text string) bool {
	separators := 0
	for i := range len(text) {
		switch c := text[i]; {
		case c == '.' || c == ':':
			separators++
		case c == '/':
			return separators >= 2 && len(text)-i <= len("/128")
		case (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'f'):
			return false
		}
	}
	return separators >= 2
}
