package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// UsesHTTPRoutes reports whether a rule depends on the method or path of a request, through its route_pattern,
// its costs or by: [route]. A path that is blocked or exempt for everyone counts too.
func (s *Set) UsesHTTPRoutes() bool {
	s.routesOnce.Do(func() {
		s.usesRoutes = slices.ContainsFunc(s.lists.Routes(), selectsPaths)
		for _, shared := range s.plans.All() { // far fewer than clients
			s.usesRoutes = s.usesRoutes || slices.ContainsFunc(shared.value.rules, (*rule).usesHTTPRoute)
		}
	})
	return s.usesRoutes
}

func (r *rule) usesHTTPRoute() bool {
	if r.costs != nil && r.costs.hasPaths {
		return true
	}
	if r.pattern != "" {
		return selectsPaths(r.pattern)
	}
	return slices.ContainsFunc(r.by, func(p schema.Property) bool { return p.Kind == schema.ByRoute })
}

// selectsPaths reports whether a pattern matches some HTTP requests, but not all.
func selectsPaths(pattern string) bool { return pattern != "/" && strings.Contains(pattern, "/") }
