package upgrade

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Measure returns the size of a valid body in its packed form, and a problem if version 0.2.0 could not read that form.
func Measure(name schema.EntityName, body []byte) (size int, problem string) {
	stored := Pack(name, body)
	return len(stored), packedProblem(name, body, stored)
}

// CheckPacked returns the problem that [Measure] finds as a *[schema.Error].
func CheckPacked(name schema.EntityName, body []byte) error {
	_, problem := Measure(name, body)
	if problem == "" {
		return nil
	}
	return schema.Refusal(schema.Label(name), "", "%s", problem)
}

// packedProblem says why version 0.2.0 could not read the packed form of a valid body, or returns "".
func packedProblem(name schema.EntityName, body, stored []byte) string {
	const intro = "must also be stored in a form that version 0.2.0 can read"
	switch {
	case !hasRemainder(stored):
		return ""
	case len(stored) > schema.MaxBytes(name.Kind):
		return fmt.Sprintf("%s, which would be %d bytes long; at most %d are allowed, so use fewer rules or overrides", intro, len(stored), schema.MaxBytes(name.Kind))
	case !mayRewriteRules(body):
		return ""
	}
	_, problems := schema.ReadBody(name, stored, false)
	if len(problems) == 0 {
		return ""
	}
	return fmt.Sprintf("%s; use fewer rules with always: true or by: [everyone], because in that form %s %s", intro, problems[0].Field, problems[0].Text)
}
