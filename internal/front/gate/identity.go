package gate

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// IdentityConfig has the fields of the public httpfront.IdentityConfig, which describes them.
type IdentityConfig struct {
	Key            []string
	Missing        string
	TrustedProxies []string
	ClientIPHeader string
	ProxyCount     int
	AddressLimit   string
	IPv6Prefix     int
	Tier           string
	Route          []string
	Attributes     map[string]string
	SettingNames   map[string]string
}

// Identity is a compiled IdentityConfig. It is immutable.
type Identity struct {
	keys         []keySource
	fallbackKeys []keySource // for requests that Config.Request has given no key
	KeysGiven    bool        // keys is not the default
	allowMissing bool
	addressLimit bool
	trusted      []proxyRange
	defaultTrust bool // the configuration names no proxies, so trusted has the private networks
	source       addressSource
	names        settingNames
	trustWarning *sync.Once // a pointer, because forMiddleware copies the Identity
	ipv6Bits     int
	tier         string // canonical name of the header; empty: none
	routes       []routeSource
	attributes   []attributeSource

	defaultRoutes bool // the configuration names no route headers, so routes has the default ones
}

// defaultRouteHeaders are the headers in which common gateways tell /v1/authorize the route.
func defaultRouteHeaders() []string {
	return []string{"X-Forwarded-Method X-Forwarded-Uri", "X-Original-Method X-Original-URI"}
}

// forMiddleware returns id without the default route headers. A load balancer passes on the headers that
// it does not know, so its clients could use them to choose their route. The result's warnings name
// settings as a Go program writes them.
func (id *Identity) forMiddleware() *Identity {
	direct := *id
	direct.names = id.names.withGoNames()
	if id.defaultRoutes {
		direct.routes = nil
	}
	return &direct
}

// HasOnlyAddressKeys reports whether the key setting names nothing but the IP address.
func (id *Identity) HasOnlyAddressKeys() bool { return len(id.keys) == 1 && id.keys[0] == addressKey }

// HasCredentialKeys reports whether the key setting names a header whose value is a credential.
func (id *Identity) HasCredentialKeys() bool {
	return slices.ContainsFunc(id.keys, func(s keySource) bool { return !s.plain && keyname.IsCredentialHeader(s.header) })
}

// keySource is where a key may be.
type keySource struct {
	header string // canonical name; empty: the key is the client's address
	plain  bool   // the header's value is no secret

	readable bool // the header's name does not suggest a credential
}

var addressKey = keySource{}

// Network returns the part of an IP address that identifies a client: the whole IPv4 address, or the
// IPv6 prefix of the configured length.
func (id *Identity) Network(addr netip.Addr) netip.Addr {
	if !addr.Is6() {
		return addr
	}
	prefix, err := addr.Prefix(id.ipv6Bits)
	if err != nil {
		return addr
	}
	return prefix.Addr()
}

// IPv6Prefix returns how many bits of an IPv6 address identify a client.
func (id *Identity) IPv6Prefix() int { return id.ipv6Bits }

// missingSources names for an error what a request without a key lacks.
func missingSources(sources []keySource) string {
	var names []string
	for _, source := range sources {
		if source == addressKey {
			names = append(names, "a known client address")
		} else {
			names = append(names, "the header "+source.header)
		}
	}
	return strings.Join(names, " or ")
}

// SettingError reports an invalid setting and how to fix it.
type SettingError struct {
	Field   string // path from the root of the configuration, like "identity.key[1]"
	Problem string
}

func (e *SettingError) Error() string { return e.Field + ": " + e.Problem }

// WithDefaults returns the configuration with its defaults filled in. It leaves Route as it is, because
// /v1/authorize and the middleware have different defaults for it. It also leaves TrustedProxies, because proxies that
// the operator has listed are trusted further than the default ones.
func (c IdentityConfig) WithDefaults() IdentityConfig {
	if len(c.Key) == 0 {
		c.Key = []string{"header:X-API-Key", "ip"}
	}
	if c.Missing = normalizeChoice(c.Missing); c.Missing == "" {
		c.Missing = "deny"
	}
	switch c.AddressLimit = normalizeChoice(c.AddressLimit); c.AddressLimit {
	case "":
		c.AddressLimit = "auto"
	case "false", "no": // templates may turn off into these
		c.AddressLimit = "off"
	}
	c.IPv6Prefix = cmp.Or(c.IPv6Prefix, 64)
	return c
}

func normalizeChoice(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// NewIdentity compiles the configuration. The error is a *[SettingError].
func NewIdentity(c IdentityConfig) (*Identity, error) {
	keysGiven := len(c.Key) > 0
	c = c.WithDefaults()
	id := &Identity{KeysGiven: keysGiven, allowMissing: c.Missing == "allow", addressLimit: c.AddressLimit == "auto", ipv6Bits: c.IPv6Prefix}
	var err error
	switch {
	case c.Missing != "allow" && c.Missing != "deny":
		return nil, errSetting("missing", "%q is unknown; it must be deny or allow", c.Missing)
	case c.AddressLimit != "auto" && c.AddressLimit != "off":
		return nil, errSetting("address_limit", "%q is unknown; it must be auto or off", c.AddressLimit)
	case c.IPv6Prefix < 1 || c.IPv6Prefix > 128:
		return nil, errSetting("ipv6_prefix", "is %d; it must be from 1 to 128", c.IPv6Prefix)
	}
	if id.keys, err = parseList(c.Key, "key", parseKey); err != nil {
		return nil, err
	}
	for i, source := range id.keys {
		if slices.ContainsFunc(id.keys[:i], func(o keySource) bool { return o.header == source.header }) {
			return nil, errSetting(fmt.Sprintf("key[%d]", i), "%q is in the list twice", c.Key[i])
		}
	}
	// A program that names its users does not expect that strangers can name one in X-API-Key.
	if id.fallbackKeys = []keySource{addressKey}; keysGiven {
		id.fallbackKeys = id.keys
	}
	id.trustWarning = new(sync.Once)
	id.names = maps.Clone(c.SettingNames)
	if err := id.setProxies(&c); err != nil {
		return nil, err
	}
	if len(c.Route) == 0 {
		c.Route = defaultRouteHeaders()
		id.defaultRoutes = true
	}
	if id.routes, err = parseList(c.Route, "route", parseRoute); err != nil {
		return nil, err
	}
	if c.Tier != "" {
		if id.tier, err = headerName(c.Tier, "tier"); err != nil {
			return nil, err
		}
	}
	id.attributes, err = parseAttributes(c.Attributes)
	if err != nil {
		return nil, err
	}
	return id, nil
}

// parseList parses the entries of a list. It refuses duplicates.
func parseList[T comparable](list []string, field string, parse func(text, field string) (T, error)) ([]T, error) {
	var out []T
	for i, text := range list {
		at := fmt.Sprintf("%s[%d]", field, i)
		v, err := parse(text, at)
		if err != nil {
			return nil, err
		}
		if slices.Contains(out, v) {
			return nil, errSetting(at, "%q is in the list twice", text)
		}
		out = append(out, v)
	}
	return out, nil
}

func parseKey(text, field string) (keySource, error) {
	kind, name, _ := strings.Cut(text, ":")
	switch kind = normalizeChoice(kind); {
	case kind == "ip" && name == "":
		return addressKey, nil
	case kind != "header":
		return addressKey, errSetting(field, "%q is unknown; it must be header:NAME, header:NAME:plain or ip", text)
	}
	name, how, marked := strings.Cut(name, ":")
	if marked && normalizeChoice(how) != "plain" {
		return addressKey, errSetting(field, "%q is unknown; it must be header:NAME or header:NAME:plain", text)
	}
	name, err := headerName(strings.TrimSpace(name), field)
	return keySource{header: name, plain: marked, readable: !keyname.IsCredentialHeader(name)}, err
}

func parseRoute(text, field string) (routeSource, error) {
	names := strings.Fields(text)
	if len(names) != 2 {
		return routeSource{}, errSetting(field, "%q must name two headers: the method header and the URI header", text)
	}
	method, err := headerName(names[0], field)
	if err != nil {
		return routeSource{}, err
	}
	uri, err := headerName(names[1], field)
	if err == nil && uri == method {
		err = errSetting(field, "%q names one header for both the method and the URI", text)
	}
	return routeSource{method, uri}, err
}

// headerName returns the canonical name of a header, if it is valid.
func headerName(name, field string) (string, error) {
	for i := range len(name) {
		if !isTokenByte(name[i]) {
			return "", errSetting(field, "%q is not a valid header name; use letters, digits and -", name)
		}
	}
	switch name = http.CanonicalHeaderKey(name); name {
	case "":
		return "", errSetting(field, "names no header")
	case "Host", "Content-Length", "Transfer-Encoding", "Trailer":
		// net/http removes these from the headers, so the key would never be present.
		return "", errSetting(field, "%s is a connection-level header and cannot be used here", name)
	}
	return name, nil
}

// isTokenByte reports whether c is a tchar of RFC 9110.
func isTokenByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
		strings.IndexByte("!#$%&'*+-.^_`|~", c) >= 0
}

func errSetting(field, format string, args ...any) error {
	return &SettingError{"identity." + field, fmt.Sprintf(format, args...)}
}
