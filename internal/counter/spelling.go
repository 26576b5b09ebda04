package counter

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// Spelling says how a name has its key, so that no credential is stored. Package match makes names that have the key as
// it is, and a cluster stores them in one of four spellings, which all stand for the same counter:
//
//	Hidden    the key's hidden name, from package keyname
//	Readable  a mark and the key
//	Secret    another mark and the key's hidden name
//	Linked    the spelling Secret, followed by the key's keyed hash
//
// When two spellings of a counter meet, the greater one is kept. IP addresses, and the keyed hashes of `names: hashed`,
// are stored as they are.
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

// keyed is a name with the places of its key. A client's own rule that counts by client has the key twice.
type keyed struct {
	name   []byte
	key    []byte // with its mark; nil if the name has none
	places [2]struct{ start, end int }
	count  int
}

func findKey(name Name) (p keyed) {
	p.name = name
	parts := name.Cut()
	if len(parts.Owner) > 0 {
		ordinary, _ := name.CutPreflight()
		p.cutKey(ordinary[1:])
	}
	if tail, found := parts.fromValue(ByClient); found {
		p.cutKey(tail)
	}
	if len(p.key) == 0 {
		return keyed{name: name}
	}
	return p
}

// cutKey notes that the first part of tail is the key.
func (p *keyed) cutKey(tail []byte) {
	var rest []byte
	p.key, rest = cutPart(tail)
	p.places[p.count].start = len(p.name) - len(tail)
	p.places[p.count].end = len(p.name) - len(rest)
	p.count++
}

func (p *keyed) spelling() Spelling {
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
func (p *keyed) bareKey() []byte {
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
func (p *keyed) appendWith(dst, key []byte, s Spelling) []byte {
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
func (p *keyed) appendSpelled(dst []byte, s Spelling) []byte {
	if s == Readable {
		return p.appendWith(dst, p.bareKey(), s)
	}
	var room [32]byte
	return p.appendWith(dst, keyname.Append(room[:0], p.bareKey()), s)
}

func (p *keyed) isLegacy() bool {
	return p.key != nil && p.spelling() == Hidden && HasSpellings(view(p.key))
}

// view returns text as a string without copying it. The caller must not keep the result.
func view(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) } //nolint:gosec // every new counter would allocate

// mayHaveMark is much faster than findKey.
func mayHaveMark(name []byte) bool {
	return bytes.IndexByte(name, readableMark) >= 0 || bytes.IndexByte(name, secretMark) >= 0
}

// Spelling returns the spelling of n. It is Hidden for a legacy name.
func (n Name) Spelling() Spelling {
	if !mayHaveMark(n) {
		return Hidden
	}
	p := findKey(n)
	return p.spelling()
}

// MayBeSecret is a quick test that is true for every name in the spellings Secret and Linked, and for few others.
func (n Name) MayBeSecret() bool { return bytes.IndexByte(n, secretMark) >= 0 }

// MayBeLinked is a quick test that is true for every name in the spelling Linked, and for few others.
func (n Name) MayBeLinked() bool {
	return bytes.IndexByte(n, '~') != bytes.LastIndexByte(n, '~')
}

// LinkedHash returns the keyed hash in a name with the spelling Linked, or "".
func (n Name) LinkedHash() string {
	p := findKey(n)
	if p.spelling() != Linked {
		return ""
	}
	return string(p.key[len(p.key)-keyedHashBytes:])
}

// IsSpelled reports whether a name has its key in one of the spellings.
func (n Name) IsSpelled() bool {
	p := findKey(n)
	return p.spelling() != Hidden || keyname.IsHidden(view(p.key))
}

// Spell returns a legacy name in the given spelling. It returns any other name as it is.
func (n Name) Spell(s Spelling) Name {
	p := findKey(n)
	if !p.isLegacy() {
		return n
	}
	return p.appendSpelled(nil, s)
}

// AppendForKey appends the spelling of a name that package match has made for a request with this key. It returns
// false if the name does not have the key, or if the key is an IP address. Only the spelling Linked needs keyedHash.
//
// A key that looks like a hidden name is hidden again, so that nobody can use up the quota of that name's client.
func (n Name) AppendForKey(dst []byte, key string, s Spelling, keyedHash []byte) (_ Name, ok bool) {
	p := findKey(n)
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
// legacy name as it is. If the result differs from n, it is appended to room, which may be nil.
func (n Name) Identity(room []byte) Name {
	if !mayHaveMark(n) {
		return n
	}
	p := findKey(n)
	switch p.spelling() {
	case Readable:
		return p.appendSpelled(room, Hidden)
	case Secret, Linked:
		return p.appendWith(room, p.bareKey(), Hidden)
	case Hidden:
	}
	return n
}

// Unmarked returns a name as package match would make it for the key or the hidden name in it.
func (n Name) Unmarked() Name {
	if !mayHaveMark(n) {
		return n
	}
	p := findKey(n)
	if p.spelling() == Hidden {
		return n
	}
	return p.appendWith(nil, p.bareKey(), Hidden)
}

// Key returns the key or the hidden name in a name, or "".
func (n Name) Key() string {
	p := findKey(n)
	return string(p.bareKey())
}

// WithKey returns a name as package match would make it for another key. The name must have a key.
func (n Name) WithKey(key string) Name {
	p := findKey(n)
	return p.appendWith(nil, []byte(key), Hidden)
}

// Same reports whether two names without marks differ at most in that one has the hidden name of the other's key.
func (n Name) Same(other Name) bool {
	if bytes.Equal(n, other) {
		return true
	}
	return n.IsSpelled() != other.IsSpelled() && bytes.Equal(n.Spell(Hidden), other.Spell(Hidden))
}

// ReadablePart returns a key as the names in the spelling Readable contain it.
func ReadablePart(key string) []byte {
	part := append(binary.AppendUvarint(nil, uint64(len(key)+1)), readableMark)
	return append(part, key...)
}
