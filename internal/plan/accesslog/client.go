package accesslog

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
)

var hostName = lazyRegexp(`^(?:localhost|(?:[\w-]+\.)+[a-zA-Z]{2,})$`)

// client sets the key and the address of r, or returns why it cannot. As at a node, a key that looks
// like an address is treated as an address unless the request comes from a different address.
func (p *parser) client(r *Request) (why string) {
	logged := &p.values[roleAddress]
	key := strings.TrimSpace(p.values[roleClient].text)
	if p.fields.byAddress && key != "" {
		if addr, ok := p.pickAddress(key); ok {
			r.Address = addr
			return ""
		}
	}
	r.Address, _ = p.pickAddress(logged.text)
	if key == "" && r.Address.IsValid() {
		return ""
	}
	if addr, ok := parseAddress(key[strings.LastIndexByte(key, ',')+1:]); ok && (!r.Address.IsValid() || addr == r.Address) {
		r.Address, key = addr, ""
	}
	switch {
	case r.Address.IsValid():
	case logged.text == "" && key == "":
		return noClient
	case logged.text == "", logged.from == p.values[roleClient].from:
	case key != "":
		p.doubt(ignoredAddress)
	case logged.name() == "remote_addr" && hostName().MatchString(logged.text): // Apache's HostnameLookups
		p.doubt(namedHost)
		key = logged.text
	default:
		return badAddress
	}
	r.Key = usable(key)
	return ""
}

// pickAddress returns the client's address from a forwarded list. It counts from the end of the list,
// because the client can make up the beginning.
func (p *parser) pickAddress(list string) (netip.Addr, bool) {
	if list == "" {
		return netip.Addr{}, false
	}
	for range p.options.SkipProxies {
		comma := strings.LastIndexByte(list, ',')
		if comma < 0 {
			p.doubt(shortList)
			break
		}
		list = list[:comma]
	}
	return parseAddress(list[strings.LastIndexByte(list, ',')+1:])
}

var forwardedFor = lazyRegexp(`(?i)\bfor="?([^";]+)`)

// parseAddress reads one entry of an X-Forwarded-For or Forwarded header.
func parseAddress(text string) (netip.Addr, bool) {
	if !strings.Contains(text, ".") && !strings.Contains(text, ":") {
		return netip.Addr{}, false // avoids the cost of an error
	}
	text = strings.TrimPrefix(text, "+")   // a space in IIS
	text = strings.TrimPrefix(text, "%20") // a space in CloudFront
	if addr, ok := address.Parse(text); ok {
		return addr, true
	}
	if strings.Contains(text, "/") { // PostgreSQL writes 192.0.2.1/32
		if network, ok := address.ParsePrefix(text); ok && network.IsSingleIP() {
			return network.Addr(), true
		}
	}
	if m := forwardedFor().FindStringSubmatch(text); m != nil {
		return address.Parse(m[1])
	}
	if colon := strings.LastIndexByte(text, ':'); colon > 0 && isDigits(text[colon+1:]) { // IPv6 and a port, without brackets
		return address.Parse(text[:colon])
	}
	return netip.Addr{}, false
}

// Forwarding says where a line has the address of a client that is behind a proxy. The zero value
// means that the line shows no such client.
type Forwarding struct {
	Field       string
	SkipProxies int
}

// forwarding looks for a client behind the address that the current line was given.
func (p *parser) forwarding(used netip.Addr) Forwarding {
	v := &p.values[roleForwarded]
	if strings.Contains(p.values[roleAddress].text, ",") {
		v = &p.values[roleAddress]
	}
	var hops []netip.Addr // nearest first
	for _, entry := range slices.Backward(strings.Split(v.text, ",")) {
		addr, _ := parseAddress(entry)
		hops = append(hops, addr)
	}
	next := slices.Index(hops, used) + 1
	if next == len(hops) || !hops[next].IsValid() || hops[next] == used {
		return p.forwardingAtEnd(used)
	}
	// If the address in use is public, a private address in client_ip or X-Real-IP belongs to a proxy.
	if strings.HasSuffix(v.name(), "ip") && isPublic(used) && !isPublic(hops[next]) {
		return Forwarding{}
	}
	return Forwarding{v.name(), next}
}

// UnnamedField stands for a field at the end of a line that the detected format does not have.
const UnnamedField = "?"

// forwardingAtEnd looks for a public address in the fields that people add to the common formats.
func (p *parser) forwardingAtEnd(used netip.Addr) Forwarding {
	if !slices.Contains([]string{"common", "combined", "nginx main", "vhost_common", "vhost_combined"}, p.format.name) {
		return Forwarding{}
	}
	for word := range strings.FieldsFuncSeq(p.more, func(c rune) bool { return strings.ContainsRune(` ",=`, c) }) {
		addr, err := netip.ParseAddr(word)
		if err == nil && addr != used && isPublic(addr) {
			return Forwarding{Field: UnnamedField}
		}
	}
	return Forwarding{}
}

func isPublic(addr netip.Addr) bool { return addr.IsGlobalUnicast() && !addr.IsPrivate() }

// WithoutScheme removes an authentication scheme from a key such as "Bearer abc".
func WithoutScheme(key string) string {
	scheme, token, found := strings.Cut(key, " ")
	if found && listed(strings.ToLower(scheme), "bearer basic token oauth jwt apikey api-key key") {
		return token
	}
	return key
}
