package limiter

import (
	"maps"
	"net/http"
	"net/netip"

	"github.com/ringlimit/ringlimit/front/httpfront"
)

// TrustedProxies lists the IP addresses and CIDR ranges of your load balancers. "private" stands for all private
// networks. The address of a client is then taken from their X-Forwarded-For header, unless [ClientIPHeader] or
// [ProxyCount] says otherwise. With [Open], RINGLIMIT_TRUSTED_PROXIES replaces a list that was passed to Open.
//
// Without this option, private networks are trusted too, but an address that they forward earns no exemption. Pass
// "none" if clients connect directly from private addresses, because they could otherwise choose their address.
//
// Behind a proxy on a Unix socket, pass "unix". Otherwise its requests have no address, and share one limit.
func TrustedProxies(proxies ...string) Option {
	return named("TrustedProxies", func(o *options) {
		o.identity.TrustedProxies = proxies
		o.nameSetting("trusted_proxies", "limiter.TrustedProxies")
	})
}

// ClientIPHeader names the header in which a CDN or platform sends the client's IP address, such as CF-Connecting-IP.
// The header counts only in requests from [TrustedProxies]. With [Open], RINGLIMIT_CLIENT_IP_HEADER replaces a name that
// was passed to Open.
func ClientIPHeader(name string) Option {
	return named("ClientIPHeader", func(o *options) {
		o.identity.ClientIPHeader = name
		o.nameSetting("client_ip_header", "limiter.ClientIPHeader")
	})
}

// ProxyCount says how many entries your proxies append to X-Forwarded-For, usually one each. The client's IP address is
// then the nth entry from the right. It applies only to requests from [TrustedProxies], and cannot be combined with
// [ClientIPHeader]. With [Open], RINGLIMIT_PROXY_COUNT replaces a number that was passed to Open.
func ProxyCount(n int) Option {
	return named("ProxyCount", func(o *options) {
		o.identity.ProxyCount = n
		o.nameSetting("proxy_count", "limiter.ProxyCount")
	})
}

// ByIP is like [By] for a key that contains the client's IP address. This limit counts each address and path separately:
//
//	rl.Limit("pages", 10, time.Minute, limiter.ByIP(func(r *http.Request, ip netip.Addr) string {
//		return ip.String() + " " + r.URL.Path
//	}))
//
// The address follows [TrustedProxies], [ClientIPHeader] and [ProxyCount]. An IPv6 address is cut to its /64 network,
// because one client usually has the whole network. The function is not called for a request without an address.
func ByIP(key func(r *http.Request, ip netip.Addr) string) Option {
	return named("ByIP", func(o *options) {
		o.setKey(nil)
		o.keyWithIP = key
	})
}

// nameSetting sets how warnings and errors name a setting. It copies the map, because limits share that of the defaults.
func (o *options) nameSetting(setting, name string) {
	names := map[string]string{}
	maps.Copy(names, o.identity.SettingNames)
	names[setting] = name
	o.identity.SettingNames = names
}

// defaultOptions returns the options that Open and New start from. trustedProxies says where the user can list proxies.
func defaultOptions(trustedProxies string) options {
	var o options
	o.nameSetting("trusted_proxies", trustedProxies)
	return o
}

// addressSettings returns only those identity settings that determine the client's IP address.
func (o *options) addressSettings() httpfront.IdentityConfig {
	return httpfront.IdentityConfig{
		TrustedProxies: o.identity.TrustedProxies,
		ClientIPHeader: o.identity.ClientIPHeader,
		ProxyCount:     o.identity.ProxyCount,
		IPv6Prefix:     o.identity.IPv6Prefix,
		SettingNames:   o.identity.SettingNames,
	}
}
