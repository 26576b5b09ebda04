package admin

import (
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// DryRunPrefix, in place of /v1/ in the path of an entity, asks for a dry run. It is part of the path because a
// server that ignored a parameter would make the change.
const DryRunPrefix = "/v1/dry-run/"

// cutDryRunPrefix turns the dry run of a change to an entity into the request for the real change, which decides what
// role is needed. It returns other requests as they are.
func cutDryRunPrefix(r *http.Request) (change *http.Request, dryRun bool) {
	if !strings.HasPrefix(r.URL.Path, DryRunPrefix) {
		return r, false
	}
	path := strings.Replace(r.URL.Path, "dry-run/", "", 1)
	if _, isEntity := entityOf(path); !isEntity {
		return r, false
	}
	change = r.Clone(r.Context())
	change.URL.Path = path
	change.URL.RawPath = ""
	return change, true
}

var errDryRunParameter = &limit.InputError{
	Field:   "query",
	Problem: "cannot ask for a dry run, so nothing was changed; remove the parameter, and replace /v1/ in the path with " + DryRunPrefix,
}

// hasDryRunParameter reports whether a query has a parameter such as dry_run or dryRun. Other APIs take one, and
// ignoring it would make a change that the caller only wanted to try.
func hasDryRunParameter(query string) bool {
	for parameter := range strings.FieldsFuncSeq(query, func(c rune) bool { return c == '&' || c == ';' }) {
		if strings.HasPrefix(strings.ToLower(parameter), "dry") {
			return true
		}
	}
	return false
}
