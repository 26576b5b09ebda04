package upgrade

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Wherever rules are sent or stored, a temporary override inside a permanent one is spelled as the override of a rule
// that does not exist:
//
//	"monthly":{"limit":20,"temporary":{"limit":90,"until":"…"}}
//	"monthly":{"limit":20},"\u0074emporary override 1":{"limit":90,"until":"…"}
//
// No canonical body has the escape. The spelling was chosen so that version 0.4.0 could read it. It must not change,
// because data directories have it and nodes compare its hashes.
var (
	// The override of a rule that is named "temporary" does not match, because it follows a brace.
	nestedTemporary    = regexp.MustCompile(`([^}]),"temporary":(\{[^{}]*\})\}`)
	disguisedTemporary = regexp.MustCompile(`\},"\\u0074emporary override \d+":(\{[^{}]*\})`)
)

func mayHaveTemporary(kind schema.EntityKind, body []byte) bool {
	return (kind == clientKind || kind == accountKind) && bytes.Contains(body, []byte("emporary"))
}

// disguiseTemporary returns an entity's canonical body in the form that nodes send and store.
func disguiseTemporary(kind schema.EntityKind, body []byte) []byte {
	if !mayHaveTemporary(kind, body) {
		return body
	}
	number := 0
	return nestedTemporary.ReplaceAllFunc(body, func(match []byte) []byte {
		number++
		parts := nestedTemporary.FindSubmatch(match)
		return fmt.Appendf(nil, `%s},"\u0074emporary override %d":%s`, parts[1], number, parts[2])
	})
}

// revealTemporary reverses disguiseTemporary.
func revealTemporary(kind schema.EntityKind, body []byte) []byte {
	if !mayHaveTemporary(kind, body) {
		return body
	}
	return disguisedTemporary.ReplaceAll(body, []byte(`,"temporary":${1}}`))
}
