package httpfront

import (
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// ListChecker is an optional interface of [Config].Checker. With it, the lists blocked and exempt also apply
// to requests that have no key, which otherwise only [IdentityConfig].Missing decides.
type ListChecker interface {
	// CheckLists answers a request that is blocked or exempt, and reports whether it is. The request's
	// Route may be longer than limit.MaxRouteBytes.
	CheckLists(req limit.Request) (v limit.Verdict, listed bool)
}

// checkLists reports whether a request without a key is blocked or exempt, and if so sets its verdict.
func (g *gate) checkLists(r *http.Request, path string, a *admission) (listed bool) {
	lists, ok := g.Checker.(ListChecker)
	if !ok {
		return false
	}
	if a.Route == "" {
		route, err := g.Identity.route(r, a.believed, path)
		if err != nil && g.checkEachRoute(lists, r.Header, a) {
			return true
		}
		a.Route = route // empty after an error, so that no route makes the request exempt
	}
	a.verdict, listed = lists.CheckLists(a.Request)
	return listed
}

// checkEachRoute reports whether any of the routes in contradicting headers is blocked, and if so sets the
// verdict. The proxy has set one pair of these headers, and the client may have added another to avoid a block.
func (g *gate) checkEachRoute(lists ListChecker, h http.Header, a *admission) (blocked bool) {
	req := a.Request
	for _, source := range g.Identity.routes {
		req.Route, _ = source.read(h) // a proxy does not repeat its own headers
		if req.Route == "" {
			continue
		}
		if v, listed := lists.CheckLists(req); listed && !v.Allowed {
			a.verdict = v
			return true
		}
	}
	return false
}
