package admin

import (
	"fmt"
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

// describeTarget names what a path refers to, for the log.
func (s *server) describeTarget(path string) string {
	if e, ok := entityOf(path); ok {
		return e.ForLog(s.Rules.StoredKey)
	}
	// In any other path, even a misspelled one, a key may follow the first two segments.
	const keptSlashes = 3
	parts := strings.SplitAfterN(path, "/", keptSlashes+1)
	if len(parts) > keptSlashes {
		parts[keptSlashes] = s.Rules.StoredKey(parts[keptSlashes])
	}
	return fmt.Sprintf("%.256s", strings.Join(parts, ""))
}

// ForLog names the entity, which need not be valid, and passes whatever may be a client's key through storedKey.
func (e Entity) ForLog(storedKey func(string) string) string {
	name := e.Name
	switch e.Kind {
	case Tier, Account, Domain, Regions:
	case Client:
		name = storedKey(name)
	default:
		name = entryForLog(name, storedKey)
	}
	return fmt.Sprintf("%s/%.256s", e.Kind, name)
}

// entryForLog is [Entity.ForLog] for a name such as "client=alice&route=GET /a".
func entryForLog(entry string, storedKey func(string) string) string {
	parts := strings.Split(entry, "&")
	for i, part := range parts {
		switch field, value, _ := strings.Cut(part, "="); field {
		case "account", "route", "rule":
		case "everyone":
			if part != field {
				parts[i] = storedKey(part)
			}
		case "client", "ip": // an address stays readable, but the value need not be an address
			parts[i] = field + "=" + storedKey(value)
		default:
			parts[i] = storedKey(part)
		}
	}
	return strings.Join(parts, "&")
}
