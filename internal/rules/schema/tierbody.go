package schema

import (
	"bytes"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

const (
	tierStart = `{"rules":[`
	tierEnd   = `]}`
	// nextRule stands between two rules of a canonical body, and nowhere else: a string would have its quotes escaped.
	nextRule = `,{"name":"`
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
		rules = append(rules, rest[:end])
		rest = rest[end+1:]
	}
}

// JoinTier returns the body of a tier with these rules.
func JoinTier(rules ...[]byte) []byte {
	return slices.Concat([]byte(tierStart), bytes.Join(rules, []byte(",")), []byte(tierEnd))
}

// FitsTier reports whether a canonical body is small enough for a tier.
func FitsTier(body []byte) bool {
	return len(body) <= MaxBytes(TierEntity) && document.CheckJSONSize(body, maxValuesOf(TierEntity)) == nil
}
