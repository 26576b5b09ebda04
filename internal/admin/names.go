package admin

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// isCollection reports whether a name completes a path, as a key completes /v1/clients/.
func isCollection(path string) bool {
	const name = "name"
	e, isEntity := entityOf(strings.Replace(path, DryRunPrefix, "/v1/", 1) + name)
	return isEntity && e.Name == name || path == keysPath
}

// moveNameToPath turns /v1/clients/?name=a%2F%2Fb into a request for the client a//b. A name is safe only in the
// query: browsers remove ".." from a path, and a proxy that strips a prefix also decodes it and merges its slashes.
// The change would then go to another customer.
func moveNameToPath(r *http.Request) (*http.Request, error) {
	if r.URL.RawQuery == "" || !isCollection(r.URL.Path) {
		return r, nil
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	switch {
	case err != nil:
		return nil, &limit.InputError{Field: "query", Problem: "cannot be parsed; percent-encode the name, as in ?name=a%2Fb"}
	case len(query["name"]) > 1:
		return nil, &limit.InputError{Field: "name", Problem: "is given more than once"}
	}
	named := r.Clone(r.Context())
	named.URL.Path += query.Get("name")
	named.URL.RawPath = r.URL.Path + url.PathEscape(query.Get("name"))
	query.Del("name")
	named.URL.RawQuery = query.Encode()
	return named, nil
}
