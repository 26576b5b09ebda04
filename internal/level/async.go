package level

import "bytes"

// A node without [AsyncCalls] would drop a whole tier that has `durability: async`. So wherever rules are sent or
// stored, that value is spelled as auto with an escape, which no canonical body has. Such a node reads it as auto,
// which loses less in a crash, and passes the spelling on. Unlike a refusal of the value, this survives a rollback.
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
