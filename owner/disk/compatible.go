package disk

import (
	"bytes"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// hadCopy reports whether versions 0.3.0 and 0.4.0 wrote a counter under this rule twice. They did so if version 0.2.0
// could not read the rule, for example because it has a billing day. The second copy directly follows the counter, and
// has the rule from [limit.Rule.Compatible].
func hadCopy(rule *limit.Rule) bool { return rule.Compatible() != rule }

// isCopyOf reports whether e is the second copy of the previous entry. The rule of an entry may be nil.
func isCopyOf(e, previous *owner.Entry) bool {
	if e.Rule == nil || previous.Rule == nil || !hadCopy(previous.Rule) {
		return false
	}
	return e.Rule.ID() == previous.Rule.Compatible().ID() && bytes.Equal(e.Name, previous.Name)
}

// filler is the entry that this version writes in place of a second copy. Version 0.4.0 skips the entry in that place
// without looking at it, so it would otherwise lose the next counter after a rollback. Readers need no code for a
// filler, because they leave out any entry whose rule the block does not list.
//
// This version also reads blocks without fillers, so the first release that cannot be rolled back to 0.4.0 can stop
// writing them. isCopyOf has to stay, for the files of 0.3.0 and 0.4.0.
const filler = "\x01-" + // a name of one byte
	"\x00\x00\x00\x00\x00\x00\x00\x00" + // the rule ID 0
	"\x00" // an empty state
