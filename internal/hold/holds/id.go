package holds

import (
	"crypto/rand"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/membership"
)

// The id of a hold is the name of the node that made it, a dot, and 26 random letters and digits, such as
// "a.L4OAHVE2C44UOWZLHCXHZTFM2R". The first 8 of those are a tag that is the same throughout one run of the
// node. The name and the tag lead to the node that keeps the hold, and the rest makes the id unguessable.
const (
	idTextLength = 26
	runTagLength = 8
)

// nothingHeld ends the id of a nil hold, which is always known and takes no memory.
const nothingHeld = ".0"

func newRunTag() string { return rand.Text()[:runTagLength] }

func newID(node, run string) string {
	return node + "." + run + rand.Text()[:idTextLength-runTagLength]
}

// parseID returns the node and the run that made an id. It reports false for a text that is no id.
func parseID(id string) (node membership.NodeID, run string, ok bool) {
	dot := strings.LastIndexByte(id, '.')
	text := id[dot+1:]
	if dot < 0 || len(text) != idTextLength || !utf8.ValidString(id) {
		return "", "", false
	}
	return membership.NodeID(id[:dot]), text[:runTagLength], true
}
