package rules

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules/packed"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// PackEntity converts a canonical body to the form that nodes send and store; see package packed.
func PackEntity(name EntityName, body []byte) []byte { return packed.Pack(packedName(name), body) }

// UnpackEntity reverses [PackEntity]. It ignores white space that PackEntity did not write.
func UnpackEntity(name EntityName, body []byte) []byte { return packed.Unpack(packedName(name), body) }

func packedName(name EntityName) packed.Entity {
	return packed.Entity{Kind: string(name.Kind), Name: name.Name}
}

// CheckPacked returns an *[Error] if version 0.2.0 could not read what PackEntity makes of a valid body.
func CheckPacked(name EntityName, body []byte) error {
	text := packedProblem(name, body, PackEntity(name, body))
	if text == "" {
		return nil
	}
	return schema.NewError([]Problem{{File: schema.Label(name), Line: 1, Column: 1, Text: text}})
}

// packedProblem says why version 0.2.0 could not read the packed form of a valid body, or returns "".
func packedProblem(name EntityName, body, stored []byte) string {
	const intro = "must also be stored in a form that version 0.2.0 can read"
	switch {
	case !packed.HasRemainder(stored):
		return ""
	case len(stored) > schema.MaxBytes(name.Kind):
		return fmt.Sprintf("%s, which would be %d bytes long; at most %d are allowed, so use fewer rules or overrides", intro, len(stored), schema.MaxBytes(name.Kind))
	case !packed.MayRewriteRules(body):
		return ""
	}
	_, problems := schema.ReadBody(name, stored, false)
	if len(problems) == 0 {
		return ""
	}
	return fmt.Sprintf("%s; use fewer rules with always: true or by: [everyone], because in that form %s %s", intro, problems[0].Field, problems[0].Text)
}
