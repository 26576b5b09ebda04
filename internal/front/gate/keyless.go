package gate

import "net/http"

// checkLists reports whether a request without a key is blocked or exempt, and if so sets its verdict.
func (g *Gate) checkLists(r *http.Request, path string, a *Admission) (listed bool) {
	if a.Route == "" {
		route, err := g.Identity.route(r, a.believed, path)
		if err != nil && g.checkEachRoute(r.Header, a) {
			return true
		}
		a.Route = route // empty after an error, so that no route makes the request exempt
	}
	a.Verdict, listed = g.Backend.CheckLists(a.Request)
	return listed
}

// checkEachRoute reports whether any of the routes in contradicting headers is blocked, and if so sets the
// verdict. The proxy has set one pair of these headers, and the client may have added another to avoid a block.
func (g *Gate) checkEachRoute(h http.Header, a *Admission) (blocked bool) {
	req := a.Request
	for _, source := range g.Identity.routes {
		req.Route, _ = source.read(h) // a proxy does not repeat its own headers
		if req.Route == "" {
			continue
		}
		if v, listed := g.Backend.CheckLists(req); listed && !v.Allowed {
			a.Verdict = v
			return true
		}
	}
	return false
}
