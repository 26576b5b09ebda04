package schema

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

const (
	tierStart = `{"rules":[`
	tierEnd   = `]}`
	// ruleStart stands before the name of each rule of a canonical body.
	ruleStart = `{"name":"`
	// nextRule stands where two rules of a canonical body meet, and nowhere else: a string would have its quotes escaped.
	nextRule = `},` + ruleStart
)

// SplitTier returns the rules in the canonical body of a tier, without reading them. The parts of any other body
// need not be rules, but [JoinTier] still restores that body from them, unless there are none.
func SplitTier(body []byte) (rules [][]byte) {
	rest, starts := bytes.CutPrefix(body, []byte(tierStart))
	rest, ends := bytes.CutSuffix(rest, []byte(tierEnd))
	if !starts || !ends || len(rest) == 0 {
		return nil
	}
	for {
		end := bytes.Index(rest, []byte(nextRule))
		if end < 0 {
			return append(rules, rest)
		}
		rules = append(rules, rest[:end+len("}")])
		rest = rest[end+len("},"):]
	}
}

// RuleNames returns the name of each rule that [SplitTier] has found in a canonical body.
func RuleNames(rules [][]byte) []string {
	names := make([]string, len(rules))
	var all strings.Builder // saves an allocation for each name
	for i, rule := range rules {
		start := all.Len()
		for at := len(ruleStart); rule[at] != '"'; at++ {
			if rule[at] == '\\' { // a name is printable ASCII, so this escapes a quote or a backslash
				at++
			}
			all.WriteByte(rule[at])
		}
		names[i] = all.String()[start:]
	}
	return names
}

// JoinTier returns the body of a tier with these rules.
func JoinTier(rules ...[]byte) []byte {
	return slices.Concat([]byte(tierStart), bytes.Join(rules, []byte(",")), []byte(tierEnd))
}

// FitsTier reports whether a canonical body is small enough for a tier.
func FitsTier(body []byte) bool {
	return len(body) <= MaxBytes(TierEntity) && document.CheckJSONSize(body, maxValuesOf(TierEntity)) == nil
}
