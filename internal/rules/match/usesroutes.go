package match

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// UsesHTTPRoutes reports whether a rule depends on the method or path of a request, through its route_pattern,
// its costs or by: [route].
func (s *Table) UsesHTTPRoutes() bool {
	for _, shared := range s.plans.All() { // far fewer than clients
		if slices.ContainsFunc(shared.value.rules, (*rule).usesHTTPRoute) {
			return true
		}
	}
	return false
}

func (r *rule) usesHTTPRoute() bool {
	if r.costs != nil && r.costs.hasPaths {
		return true
	}
	if r.pattern != "" {
		return route.SelectsPaths(r.pattern)
	}
	return slices.ContainsFunc(r.by, func(p schema.Property) bool { return p.Kind == schema.ByRoute })
}
