package httpapi

import (
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/transport/localhost"
)

// refuseHost returns the response to a request that may come from a web page, or nil.
//
// No page without a token may refund or reset, on whatever address the server listens. The rest guards loopback
// ports against DNS rebinding. Rules are never shown to an unknown Host.
// Checks are refused only if they come from a browser, because programs may call the node by any name. Gateways
// pass the client's Host and Origin on to /v1/authorize, so those headers prove nothing there.
func (s *server) refuseHost(r *http.Request, needed access.Right) *front.Problem {
	if needed == access.Refund && localhost.FromWebPage(r) && !s.checksToken(r) {
		return front.NewProblem(http.StatusForbidden, "Origin", localhost.NoPagesAdvice)
	}
	if !s.Loopback || r.TLS != nil || !s.Access.Open() || strings.HasPrefix(r.URL.Path, gate.AuthorizePath) {
		return nil
	}
	if needed == access.Read && localhost.FromSidecar(r) {
		return front.NewProblem(http.StatusForbidden, "", localhost.SidecarAdvice)
	}
	if localhost.FromReboundPage(r) || needed == access.Read && !localhost.Named(r) {
		return front.NewProblem(http.StatusForbidden, "Host", localhost.Advice)
	}
	return nil
}

// checksToken reports whether the request has a token that the server will check. A browser adds a client certificate
// to any page's request, but never a token.
func (s *server) checksToken(r *http.Request) bool {
	return !s.Access.Open() && access.CallerOf(r.Header.Values, nil).Token != ""
}

// mayExplain returns an error if the request must not see an explanation, which lists rules.
func (s *server) mayExplain(r *http.Request) error {
	if problem := s.refuseHost(r, access.Read); problem != nil {
		return problem
	}
	return nil
}
