package httpfront

import (
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/front/gate"
)

// IdentityConfig configures how /v1/authorize and the middleware identify the client of a request. The
// zero value is a valid default.
//
// The endpoint /v1/authorize trusts the route and tier headers of its caller, which should be your
// proxy. The proxy must therefore set or remove those headers, and clients must not be able to call
// /v1/authorize directly.
//
// The middleware sees the real request. It takes the route, the tier or the host from a header only if
// this configuration names that header, and only from a proxy that TrustedProxies lists.
//
// Both take the client's IP address from a header only if the request comes from a trusted proxy. If you
// set TrustedProxies, also list the proxy that calls /v1/authorize.
type IdentityConfig struct {
	// Key lists where to find the client's key: "header:NAME", or "ip" for the client's IP address.
	// The first source that is present is used. An empty header counts as absent. The default is
	// header:X-API-Key, then ip.
	//
	// Nodes store and show only a hash of a value from a credential's header, such as X-API-Key. Use
	// "header:NAME:plain" to keep the value readable, for headers such as X-Tenant-Key. An IP address in
	// an address header, such as X-Real-IP, also stays readable.
	//
	// The header's value becomes the key. Only values with several spellings are normalized. An IP
	// address is written in standard notation without a port, and masked to IPv6Prefix. In
	// Authorization, the schemes are spelled Bearer and Basic. A value longer than 512 bytes is
	// replaced by "sha256:" and its SHA-256 in hexadecimal.
	//
	// If an address header comes from a trusted proxy that reports no other address, rules that count by IP
	// address also use the address in that header. Prefer ClientIPHeader, which always has that effect.
	//
	// The key for a client's IP address has the form "ip:192.0.2.1". A header's value must not begin
	// with "ip:", because a client could otherwise use up the quota of another address.
	Key []string `yaml:"key"`
	// Missing selects what happens to a request that has none of the sources in Key: "deny" (the
	// default) or "allow".
	Missing string `yaml:"missing"`
	// TrustedProxies lists the IP addresses and CIDR ranges of your proxies. Use "private" for all
	// private, loopback and link-local addresses, "unix" for connections over a Unix socket,
	// and "none" to trust no proxy.
	// Unless ClientIPHeader or ProxyCount is set, X-Forwarded-For is read from right to left, and the first
	// address that is not a trusted proxy is the client's.
	//
	// If the list is empty, private addresses are trusted, but only to report the client's address. That address
	// then earns no exemption; see [limit.Request].UnverifiedIP.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// ClientIPHeader names the header in which a CDN or platform sends the client's IP address, such as
	// CF-Connecting-IP. It counts only in requests from trusted proxies. If it has several values, the last
	// one counts. If it has no valid address, the request is treated as if ClientIPHeader were not set.
	ClientIPHeader string `yaml:"client_ip_header"`
	// ProxyCount is the number of entries that your proxies append to X-Forwarded-For, usually one each. The
	// client's address is that many entries from the right. It applies only to requests from trusted proxies,
	// and cannot be combined with ClientIPHeader. If that entry is missing or invalid, the request is treated
	// as if ProxyCount were not set.
	ProxyCount int `yaml:"proxy_count"`
	// AddressLimit controls the per-IP backstop, which limits one IP address to ten times the limit of
	// one client, across all the keys that it sends in headers. With "auto" (the default), the
	// backstop applies to all keys without an entry under clients. With "off" it never applies; use that
	// if many busy clients share an address.
	AddressLimit string `yaml:"address_limit"`
	// IPv6Prefix is the length of the IPv6 prefix that counts as one client, from 1 to 128. The
	// default is 64, the prefix that a single subscriber commonly has.
	IPv6Prefix int `yaml:"ipv6_prefix"`
	// Tier is the name of the header that contains the client's tier. If the tier is unknown, the
	// default tier applies. By default no header is read.
	Tier string `yaml:"tier"`
	// Route lists the header pairs, written as "METHOD-HEADER URI-HEADER", in which a proxy sends the
	// request's route. The first pair with both headers present is used. If the pairs contradict each
	// other, the request is rejected, because the client must have sent one of them.
	//
	// If Route is empty, /v1/authorize reads "X-Forwarded-Method X-Forwarded-Uri", then
	// "X-Original-Method X-Original-URI", and the middleware uses the request's own method and URI.
	Route []string `yaml:"route"`
	// Attributes maps the name of an attribute, which rules can count by, to where its value is:
	// "header:NAME", "query:NAME", "cookie:NAME" or "host". The host is in lowercase and has no port.
	// "host:NAME" prefers the host that a proxy sends in the header NAME. For /v1/authorize, "host" means
	// "host:X-Forwarded-Host". If a proxy sends the route, its URI also supplies the query.
	//
	// An empty value counts as absent, and a long value is hashed like a key. A request with a repeated
	// or invalid value is rejected. Clients can choose these values, unless your proxy sets them.
	Attributes map[string]string `yaml:"attributes"`
	// SettingNames is for programs that fill in this configuration from settings of their own. It maps
	// "trusted_proxies", "client_ip_header", "proxy_count" and "address_limit" to the names that the
	// program's users know, so that warnings can use those names.
	SettingNames map[string]string `yaml:"-"`
}

// Identity is a compiled [IdentityConfig]. It is immutable.
type Identity gate.Identity

// NewIdentity compiles the configuration. The error names the setting that is wrong.
func NewIdentity(c IdentityConfig) (*Identity, error) {
	id, err := gate.NewIdentity(gate.IdentityConfig(c))
	return (*Identity)(id), err
}

// Network returns the part of an IP address that identifies a client: the whole IPv4 address, or the
// IPv6 prefix of the configured length.
func (id *Identity) Network(addr netip.Addr) netip.Addr { return (*gate.Identity)(id).Network(addr) }
