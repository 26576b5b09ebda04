package level

import "bytes"

// Wherever rules are sent or stored, `durability: async` is spelled as auto with an escape, which no canonical body has.
// The spelling was chosen so that version 0.4.0 could read it. It must not change, because data directories and backups
// have it and nodes compare its hashes.
const (
	asyncPlain     = `"durability":"async"`
	asyncDisguised = `"durability":"\u0061uto"`
)

// DisguiseAsync returns an entity's canonical body in a form that every version can read.
func DisguiseAsync(body []byte) []byte { return replace(body, asyncPlain, asyncDisguised) }

// RevealAsync reverses [DisguiseAsync].
func RevealAsync(body []byte) []byte { return replace(body, asyncDisguised, asyncPlain) }

// replace returns body itself if there is nothing to replace.
func replace(body []byte, from, to string) []byte {
	if !bytes.Contains(body, []byte(from)) {
		return body
	}
	return bytes.ReplaceAll(body, []byte(from), []byte(to))
}
