// Package preflight names the counters of CORS preflights. They are kept apart from the counters of other
// requests, so that a preflight uses no quota.
package preflight

import (
	"bytes"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// prefix is the first part of the names, preceded by its length. No tier has such a name, and the result does not parse
// as the name of a rule's counter. Lookups, exports and quota events therefore ignore it, on nodes of any version.
const prefix = "\x0a\x00preflight"

// AppendCounter appends the name of the counter that preflights use in place of the given one.
func AppendCounter(dst, counter []byte) []byte {
	dst = append(dst, prefix...)
	return append(dst, counter...)
}

// CutCounter reverses [AppendCounter]. It returns any other name unchanged, and false.
func CutCounter(name []byte) (counter []byte, found bool) {
	return bytes.CutPrefix(name, []byte(prefix))
}

// Rule returns the rule for the preflights of r. Each region counts preflights on its own, because other regions
// could not find the rule by the counter's name.
func Rule(r *algorithm.Rule) *algorithm.Rule {
	if r.Scope != limit.ScopeGlobal {
		return r
	}
	spec := r.Spec
	spec.Scope = limit.ScopeRegion
	regional, _ := r.WithSpec(spec) // cannot fail: a region accepts every global rule
	return regional
}
