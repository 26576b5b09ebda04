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

// nameHeader has a percent-encoded name that completes the path. Proxies log URLs, so it is the place for a key.
const nameHeader = "Ringlimit-Name"

// moveNameToPath turns /v1/clients/?name=a%2F%2Fb, or /v1/clients/ with a [nameHeader], into a request for the client
// a//b. A name is not safe in the path: browsers remove "..", and a proxy that strips a prefix also decodes the path and
// merges its slashes. The change would then go to another customer.
func moveNameToPath(r *http.Request) (*http.Request, error) {
	inHeader := r.Header.Values(nameHeader)
	if r.URL.RawQuery == "" && len(inHeader) == 0 || !isCollection(r.URL.Path) {
		return r, nil
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, &limit.InputError{Field: "query", Problem: "cannot be parsed; percent-encode the name, as in ?name=a%2Fb"}
	}
	for _, encoded := range inHeader {
		name, err := url.PathUnescape(encoded)
		if err != nil {
			return nil, &limit.InputError{Field: nameHeader, Problem: "cannot be parsed; percent-encode the name, as in a%2Fb"}
		}
		query.Add("name", name)
	}
	if len(query["name"]) > 1 {
		return nil, &limit.InputError{Field: "name", Problem: "is given more than once"}
	}
	named := r.Clone(r.Context())
	named.URL.Path += query.Get("name")
	named.URL.RawPath = r.URL.Path + url.PathEscape(query.Get("name"))
	query.Del("name")
	named.URL.RawQuery = query.Encode()
	return named, nil
}
