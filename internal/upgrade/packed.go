package upgrade

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// The kinds of entities that have more disguises than those of durability.
const (
	tierKind    = "tier"
	clientKind  = "client"
	accountKind = "account"
)

// Pack returns the packed form of a canonical body. If the body needs no disguise, Pack returns the body itself.
func Pack(name schema.EntityName, body []byte) []byte {
	body = DisguiseAsync(body) // first, because the remainder may have it too
	body = disguiseTemporary(name.Kind, body)
	older, rest := splitOlder(name, body)
	if rest == nil {
		return DisguiseDisk(body)
	}
	return appendBlanks(DisguiseDisk(older), encode(rest))
}

// Unpack reverses [Pack]. It ignores white space that Pack did not write, and leaves a canonical body as it is.
func Unpack(name schema.EntityName, packed []byte) []byte {
	body := RevealAsync(joinPacked(name, packed))
	return revealTemporary(name.Kind, body)
}

// joinPacked reverses the steps of [Pack] that follow disguiseTemporary.
func joinPacked(name schema.EntityName, packed []byte) []byte {
	body := RevealDisk(packed)
	older := bytes.TrimRight(body, blanks)
	if len(older) == len(body) {
		return body
	}
	whole := joinOlder(older, readBlanks(body[len(older):]))
	if !bytes.Equal(Pack(name, whole), packed) {
		return body
	}
	return whole
}

// hasRemainder reports whether a result of [Pack] has fields that are encoded in white space.
func hasRemainder(packed []byte) bool {
	return len(bytes.TrimRight(packed, blanks)) < len(packed)
}
