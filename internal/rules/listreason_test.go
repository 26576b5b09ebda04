package rules

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func TestReasonSurvivesADuplicateInTheFile(t *testing.T) {
	const withReason, endless = "{ip: 192.0.2.1, until: 2099-01-01, reason: spam}", "{ip: 192.0.2.1}"
	for _, entries := range []string{withReason + ", " + endless, endless + ", " + withReason} {
		set := parse(t, "tiers: {default: []}\nblocked: ["+entries+"]")
		if got := string(set.Lists().JSON(BlockedEntity)); got != `{"blocked":[{"ip":"192.0.2.1","reason":"spam"}]}` {
			t.Errorf("%s becomes %s", entries, got)
		}
	}
}

func TestInvalidBlockChanges(t *testing.T) {
	for body, want := range map[string]string{
		`{"add":["192.0.2.1","alice"]}`: "add[1]",
		`{"remove":"192.0.2.1"}`:        "must be a list",
		`{"replace":true}`:              "needs a reason",
		`{"until":"2001-01-01"}`:        "in the past",
		`{"ips":[]}`:                    "unknown field",
		`["a"]`:                         "must be a mapping",

		`{"reason":"` + strings.Repeat("x", 257) + `"}`: "at most 256 bytes",
	} {
		_, err := schema.ReadBlockChange([]byte(body), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want an error with %q", body, err, want)
		}
	}
}
