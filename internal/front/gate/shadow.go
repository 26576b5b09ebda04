package gate

import (
	"errors"
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// passUncounted is Admit for a dry run that could not count the request. Only a ban denies such a request.
func (g *Gate) passUncounted(h http.Header, r *http.Request, path string, a *Admission, cause error) error {
	if g.checkLists(r, path, a) && !a.Verdict.Allowed {
		return g.Deny(h, &a.Verdict, g.Now())
	}
	if g.Unchecked != nil && !isInputError(cause) {
		g.Unchecked(cause, true)
	}
	if n, due := g.uncounted.Count(g.Now()); due {
		g.Logger.Warn("a limit in shadow mode could not count requests", "limit", a.Limit.Name, "requests", n, "error", cause)
	}
	return nil
}

func isInputError(err error) bool {
	_, bad := errors.AsType[*limit.InputError](err)
	return bad
}
