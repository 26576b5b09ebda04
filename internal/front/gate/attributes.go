package gate

import (
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// attributeSource is one entry of IdentityConfig.Attributes.
type attributeSource struct {
	attribute string
	kind      sourceKind
	name      string // of the header, parameter or cookie
}

type sourceKind string

const (
	fromHeader sourceKind = "header"
	fromHost   sourceKind = "host"
	fromQuery  sourceKind = "query"
	fromCookie sourceKind = "cookie"
)

func (s attributeSource) String() string {
	if s.kind == fromHost && s.name == "" {
		return string(fromHost)
	}
	return string(s.kind) + ":" + s.name
}

// maxAttributeName is the length of the longest attribute name that a rule can count by.
const maxAttributeName = 128

func parseAttributes(sources map[string]string) ([]attributeSource, error) {
	if len(sources) > limit.MaxAttributes {
		return nil, errSetting("attributes", "has %d entries; at most %d are allowed", len(sources), limit.MaxAttributes)
	}
	var all []attributeSource
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		if name == "" || name != strings.TrimSpace(name) || len(name) > maxAttributeName || !utf8.ValidString(name) {
			return nil, errSetting("attributes", "%.40q is not a valid name; use 1 to %d bytes without spaces around them, like org", name, maxAttributeName)
		}
		source, err := parseAttribute(name, sources[name])
		if err != nil {
			return nil, err
		}
		all = append(all, source)
	}
	return all, nil
}

func parseAttribute(attribute, text string) (source attributeSource, err error) {
	field := "attributes." + attribute
	kind, name, _ := strings.Cut(text, ":")
	source = attributeSource{attribute, sourceKind(normalizeChoice(kind)), strings.TrimSpace(name)}
	switch {
	case source.kind == fromHeader && strings.EqualFold(source.name, "Host"):
		err = errSetting(field, "%q cannot be used; write host", text)
	case source.kind == fromHeader, source.kind == fromHost && source.name != "":
		source.name, err = headerName(source.name, field)
	case source.kind == fromHost:
	case source.kind == fromQuery && source.name != "":
	case source.kind == fromCookie && source.name != "" && !strings.ContainsAny(source.name, ";= \t"):
	default:
		err = errSetting(field, "%q is unknown; it must be header:NAME, query:NAME, cookie:NAME or host", text)
	}
	return source, err
}

// ReadsQuery reports whether an attribute comes from the query string.
func (id *Identity) ReadsQuery() bool {
	return slices.ContainsFunc(id.attributes, func(s attributeSource) bool { return s.kind == fromQuery })
}

// readAttributes adds the attributes of the identity settings to those that Config.Request has set. The
// error is a *limit.InputError. An invalid value is never dropped, because a request without an
// attribute skips the rules that count by it.
func (g *Gate) readAttributes(r *http.Request, via Entrypoint, req *headerRequest) error {
	attributes := make(map[string]string, len(g.Identity.attributes))
	maps.Copy(attributes, req.Attributes) // the program may share its map among requests
	for _, source := range g.Identity.attributes {
		if _, set := attributes[source.attribute]; set {
			continue
		}
		value, err := g.attribute(source, r, via, req.believed)
		switch {
		case err != nil:
			return err
		case len(value) > limit.MaxKeyBytes, !utf8.ValidString(value):
			attributes[source.attribute] = keytext.Hash(value)
		case value != "":
			attributes[source.attribute] = value
		}
	}
	req.Attributes = attributes
	return nil
}

// attribute returns the value of a source, or "". If believed is true, a proxy's headers describe the
// original request.
func (g *Gate) attribute(source attributeSource, r *http.Request, via Entrypoint, believed bool) (string, error) {
	switch source.kind {
	case fromHost:
		return originalHost(r, source.hostHeader(via), believed)
	case fromCookie:
		return cookieValue(r.Header["Cookie"], source)
	case fromQuery:
		query, err := g.originalQuery(r, via, believed)
		if err != nil {
			return "", err
		}
		return queryValue(query, source)
	}
	return singleHeader(r.Header, source.name)
}

// hostHeader returns the name of the header in which a proxy sends the host, or "" if there is none.
func (s attributeSource) hostHeader(via Entrypoint) string {
	if s.name == "" && via == ViaAuthorize {
		return "X-Forwarded-Host"
	}
	return s.name
}

// originalHost returns the host that the client asked for.
func originalHost(r *http.Request, header string, believed bool) (string, error) {
	if believed && header != "" {
		host, err := singleHeader(r.Header, header)
		if err != nil {
			return "", err
		}
		if host != "" {
			return normalizeHost(header, host)
		}
	}
	return normalizeHost("Host", r.Host)
}

// normalizeHost drops the port and a final dot, and uses lowercase. Otherwise a client could get a
// fresh counter for each way to spell a host.
func normalizeHost(field, host string) (string, error) {
	name := hostName(host)
	if strings.ContainsAny(host, ", \t@/\\?#") || name == "" && host != "" {
		return "", &limit.InputError{Field: field, Problem: "must be one host name, with an optional port"}
	}
	return name, nil
}

func hostName(host string) string {
	if inBrackets, ok := strings.CutPrefix(host, "["); ok {
		host, _, _ = strings.Cut(inBrackets, "]")
	}
	if strings.Count(host, ":") > 1 {
		if addr, err := netip.ParseAddr(host); err == nil {
			return address.Normal(addr).String()
		}
	}
	host, _, _ = strings.Cut(host, ":")
	return strings.ToLower(strings.TrimRight(host, "."))
}

// forwardedQuery returns the query string in a proxy's route headers. Like forwardedRoute, it refuses
// headers that contradict each other.
func (id *Identity) forwardedQuery(h http.Header) (query string, found bool, err error) {
	for _, source := range id.routes {
		route, err := source.read(h)
		if err != nil {
			return "", false, err
		}
		if route == "" {
			continue
		}
		_, named, _ := strings.Cut(h.Get(source.uri), "?")
		if found && named != query {
			return "", false, source.errContradicts()
		}
		query = named
		found = true
	}
	return query, found, nil
}

// originalQuery returns the query string that the client sent.
func (g *Gate) originalQuery(r *http.Request, via Entrypoint, believed bool) (string, error) {
	if believed {
		if query, found, err := g.Identity.forwardedQuery(r.Header); found || err != nil {
			return query, err
		}
	}
	switch {
	case g.Query != nil:
		return g.Query(r), nil
	case via == ViaAuthorize && r.URL.Path == AuthorizePath:
		return "", nil // it has the proxy's options
	}
	return r.URL.RawQuery, nil
}

// queryValue returns the value of a query parameter. It does not use url.ParseQuery, which drops
// parameters that other servers accept.
func queryValue(query string, source attributeSource) (string, error) {
	var values []string
	for pair := range strings.SplitSeq(query, "&") {
		for part := range strings.SplitSeq(pair, ";") { // some servers split here, and others do not
			escapedName, escaped, _ := strings.Cut(part, "=")
			if name, _ := url.QueryUnescape(escapedName); name != source.name {
				continue
			}
			value, err := url.QueryUnescape(escaped)
			if err != nil || strings.ContainsAny(pair, ";#") {
				return "", &limit.InputError{Field: source.String(), Problem: "is not correctly percent-encoded"}
			}
			values = append(values, value)
		}
	}
	return onlyValue(values, source)
}

// cookieValue returns the value of a cookie, without quotes and percent-encoding, as most frameworks read
// it. It does not use Request.Cookie, which drops cookies that other servers accept.
func cookieValue(lines []string, source attributeSource) (string, error) {
	var values []string
	for _, line := range lines {
		for pair := range strings.SplitSeq(line, ";") {
			name, value, _ := strings.Cut(pair, "=")
			if strings.TrimSpace(name) != source.name {
				continue
			}
			value = strings.Trim(strings.TrimSpace(value), `"`)
			if decoded, err := url.PathUnescape(value); err == nil {
				value = decoded
			}
			values = append(values, value)
		}
	}
	return onlyValue(values, source)
}

// onlyValue refuses different values, because the limiter could count one while the service behind it uses
// another.
func onlyValue(values []string, source attributeSource) (string, error) {
	switch len(slices.Compact(values)) {
	case 0:
		return "", nil
	case 1:
		return strings.TrimSpace(values[0]), nil
	}
	return "", &limit.InputError{Field: source.String(), Problem: "appears with different values; send it only once"}
}
