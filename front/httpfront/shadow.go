package httpfront

import (
	"errors"
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// passUncounted is admit for a dry run that could not count the request. Only a ban denies such a request.
func (g *gate) passUncounted(h http.Header, r *http.Request, path string, a *admission, cause error) error {
	if g.checkLists(r, path, a) && !a.verdict.Allowed {
		return g.deny(h, &a.verdict, g.Now())
	}
	if g.Unchecked != nil && !isInputError(cause) {
		g.Unchecked(cause, true)
	}
	if n, due := g.uncounted.count(g.Now()); due {
		g.Logger.Warn("a limit in shadow mode could not count requests", "limit", a.Limit.Name, "requests", n, "error", cause)
	}
	return nil
}

func isInputError(err error) bool {
	_, bad := errors.AsType[*limit.InputError](err)
	return bad
}
