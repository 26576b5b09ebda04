package upgrade

import "bytes"

// Wherever rules are sent or stored, `durability: async` is spelled as auto with an escape, which no canonical body has.
// The spelling was chosen so that version 0.4.0 could read it. In the same way, `durability: disk` is spelled as sync.
const (
	asyncPlain     = `"durability":"async"`
	asyncDisguised = `"durability":"\u0061uto"`

	diskPlain     = `"durability":"disk"`
	diskDisguised = `"durability":"\u0073ync"`
)

// DisguiseAsync applies only the disguise of `durability: async` to a canonical body. Backups have this form.
func DisguiseAsync(body []byte) []byte { return replace(body, asyncPlain, asyncDisguised) }

// RevealAsync reverses [DisguiseAsync].
func RevealAsync(body []byte) []byte { return replace(body, asyncDisguised, asyncPlain) }

// DisguiseDisk applies only the disguise of `durability: disk` to a canonical body.
func DisguiseDisk(body []byte) []byte { return replace(body, diskPlain, diskDisguised) }

// RevealDisk reverses [DisguiseDisk].
func RevealDisk(body []byte) []byte { return replace(body, diskDisguised, diskPlain) }

// replace returns body itself if there is nothing to replace.
func replace(body []byte, from, to string) []byte {
	if !bytes.Contains(body, []byte(from)) {
		return body
	}
	return bytes.ReplaceAll(body, []byte(from), []byte(to))
}
