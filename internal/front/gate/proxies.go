package gate

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A proxyRange is an entry of the trusted proxies. The zero value stands for connections over a Unix socket.
type proxyRange struct {
	network netip.Prefix
	private bool // all addresses that no client on the internet can have
}

// contains takes the zero Addr for a Unix socket.
func (p proxyRange) contains(addr netip.Addr) bool {
	switch {
	case p.private:
		return address.IsInternal(addr)
	case p.network.IsValid():
		return p.network.Contains(addr)
	}
	return !addr.IsValid()
}

// trusts reports whether addr is a trusted proxy. The zero Addr stands for a Unix socket.
func (id *Identity) trusts(addr netip.Addr) bool {
	return slices.ContainsFunc(id.trusted, func(p proxyRange) bool { return p.contains(addr) })
}

// setProxies compiles the settings that say where the client's address is.
func (id *Identity) setProxies(c *IdentityConfig) (err error) {
	id.defaultTrust = len(c.TrustedProxies) == 0
	id.trusted, err = parseProxies(c.TrustedProxies)
	if err != nil {
		return id.names.rename(err, "trusted_proxies")
	}
	header := strings.TrimSpace(c.ClientIPHeader)
	switch {
	case c.ProxyCount < 0:
		return id.names.errorf("proxy_count", "is %d; it must be at least 1, or 0 to turn it off", c.ProxyCount)
	case c.ProxyCount > 0 && header != "":
		return id.names.errorf("proxy_count", "cannot be combined with %s; remove one of them", id.names.of("client_ip_header"))
	case c.ProxyCount > 0:
		id.source = addressSource{setting: "proxy_count", header: forwardedFor, position: c.ProxyCount}
	case header != "":
		id.source, err = id.headerSource(header)
	default:
		return nil
	}
	if err == nil && len(id.trusted) == 0 {
		return id.names.errorf(id.source.setting, "applies only to requests from a trusted proxy, but %s is none",
			id.names.of("trusted_proxies"))
	}
	return err
}

func (id *Identity) headerSource(name string) (addressSource, error) {
	const setting = "client_ip_header"
	header, err := headerName(name, setting)
	if err != nil {
		return addressSource{}, id.names.rename(err, setting)
	}
	if header == forwardedFor || header == "Forwarded" {
		return addressSource{}, id.names.errorf(setting, "%s is a list of proxies; name a header with a single address, "+
			"or remove the setting to read X-Forwarded-For", header)
	}
	return addressSource{setting: setting, header: header, position: 1}, nil
}

// parseProxies parses the setting trusted_proxies.
func parseProxies(list []string) ([]proxyRange, error) {
	switch {
	case len(list) == 0:
		return []proxyRange{{private: true}}, nil
	case len(list) == 1 && normalizeChoice(list[0]) == "none":
		return nil, nil
	}
	return parseList(list, "trusted_proxies", parseProxy)
}

// parseProxy accepts every spelling of an address or network. It refuses bits beyond the prefix
// length, because it is not clear whether the address or its network should be trusted.
func parseProxy(text, field string) (proxyRange, error) {
	switch normalizeChoice(text) {
	case "unix", "unix:":
		return proxyRange{}, nil
	case "private":
		return proxyRange{private: true}, nil
	case "none":
		return proxyRange{}, errSetting(field, "none cannot be combined with other entries")
	}
	network, ok := address.ParsePrefix(text)
	if !ok {
		return proxyRange{}, errSetting(field, "%q is not a network; write it like 10.0.0.0/8 or 2001:db8::/32, "+
			"or private for all private networks, unix for a socket, or none", text)
	}
	if written, err := netip.ParsePrefix(strings.TrimSpace(text)); err == nil && written != written.Masked() {
		return proxyRange{}, errSetting(field, "%q has bits set beyond its prefix length; write %s for the network, or %s for the single address",
			text, network, address.Normal(written.Addr()))
	}
	return proxyRange{network: network}, nil
}

// warnIfAllAreTrusted warns once if the trusted proxies include all IPv4 or all IPv6 addresses.
func (id *Identity) warnIfAllAreTrusted(log *slog.Logger) {
	i := slices.IndexFunc(id.trusted, func(p proxyRange) bool { return p.network.Bits() == 0 })
	if i < 0 {
		return
	}
	id.trustWarning.Do(func() {
		log.Warn("every address is a trusted proxy, so a client can choose its own IP address to avoid limits and bans; "+
			"list only your proxies in "+id.names.of("trusted_proxies"), "network", id.trusted[i].network)
	})
}
