package disk

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// hadCopy reports whether versions 0.3.0 and 0.4.0 wrote a counter under this rule twice. They did so if version 0.2.0
// could not read the rule, for example because it has a billing day. The second copy directly follows the counter, and
// has the rule from [algorithm.Rule.Compatible].
func hadCopy(rule *algorithm.Rule) bool { return rule.Compatible() != rule }

// isCopyOf reports whether e is the second copy of the previous entry. The rule of an entry may be nil.
func isCopyOf(e, previous *owner.Entry) bool {
	if e.Rule == nil || previous.Rule == nil || !hadCopy(previous.Rule) {
		return false
	}
	return e.Rule.ID() == previous.Rule.Compatible().ID() && bytes.Equal(e.Name, previous.Name)
}
