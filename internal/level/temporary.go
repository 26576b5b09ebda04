package level

import (
	"bytes"
	"fmt"
	"regexp"
)

// A node without [TemporaryOverrides] would drop a whole client or account that has a temporary override inside a
// permanent one. A cluster refuses such an override while it has such a member, but it may be rolled back later. So
// wherever rules are sent or stored, the temporary override is spelled as the override of a rule that does not exist:
//
//	"monthly":{"limit":20,"temporary":{"limit":90,"until":"…"}}
//	"monthly":{"limit":20},"\u0074emporary override 1":{"limit":90,"until":"…"}
//
// An older node ignores it, and applies the permanent override. No canonical body has the escape.
var (
	// The override of a rule that is named "temporary" does not match, because it follows a brace.
	nestedTemporary    = regexp.MustCompile(`([^}]),"temporary":(\{[^{}]*\})\}`)
	disguisedTemporary = regexp.MustCompile(`\},"\\u0074emporary override \d+":(\{[^{}]*\})`)
)

func mayHaveTemporary(kind string, body []byte) bool {
	return (kind == "client" || kind == "account") && bytes.Contains(body, []byte("emporary"))
}

// DisguiseTemporary returns an entity's canonical body in a form that version 0.4.0 can read.
func DisguiseTemporary(kind string, body []byte) []byte {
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

// RevealTemporary reverses [DisguiseTemporary].
func RevealTemporary(kind string, body []byte) []byte {
	if !mayHaveTemporary(kind, body) {
		return body
	}
	return disguisedTemporary.ReplaceAll(body, []byte(`,"temporary":${1}}`))
}

// downgradeOverrides removes the temporary overrides inside permanent ones, unless the announced level knows them.
func downgradeOverrides(kind string, body []byte, announced uint8) (known []byte, missing []Need) {
	if Has(announced, TemporaryOverrides) || !mayHaveTemporary(kind, body) || !nestedTemporary.Match(body) {
		return body, nil
	}
	return nestedTemporary.ReplaceAll(body, []byte("${1}}")), []Need{{"overrides.*.temporary", TemporaryOverrides}}
}
