package gate

import (
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

const forwardedFor = "X-Forwarded-For"

// clientAddress says which client sent a request, as far as it is known.
type clientAddress struct {
	addr     netip.Addr // the client's address; the zero Addr if it is unknown, as for a Unix socket
	proxied  bool       // the request comes from a trusted proxy, or from the caller of /v1/authorize
	believed bool       // the headers about route, tier and host are those of a proxy, and count
	// found means that addr stands for the client: a trusted proxy has reported it, or the client has connected
	// to the middleware directly.
	found      bool
	unverified bool // see [limit.Request].UnverifiedIP
	// viaUnknownProxy means that a proxy has forwarded the request without an address that counts. Then addr
	// may be one that all its clients share. Like sharing, it has no effect on how the request is counted.
	viaUnknownProxy bool
	sharing         sharing
}

// request returns a request that has only the client's address.
func (c *clientAddress) request() headerRequest {
	return headerRequest{
		Request:         limit.Request{IP: c.addr, UnverifiedIP: c.unverified},
		viaUnknownProxy: c.viaUnknownProxy,
		believed:        c.believed,
		sharing:         c.sharing,
	}
}

// clientAddress finds the client's address. path is the path of the request itself, still
// percent-encoded.
func (id *Identity) clientAddress(r *http.Request, via Entrypoint, path string) clientAddress {
	peer, _ := address.Parse(r.RemoteAddr)
	replaced := via == ViaMiddleware && len(id.trusted) > 0 && isReplaced(r, peer)
	trusted := replaced || id.trusts(peer)
	listed := trusted && !replaced && !id.defaultTrust // the operator has vouched for this proxy
	client := clientAddress{
		addr:     peer,
		proxied:  via == ViaAuthorize || trusted,
		believed: via == ViaAuthorize || via == ViaMiddleware && listed,
	}
	if trusted {
		if addr, ok := id.source.read(r.Header); ok {
			client.addr = addr
			client.found = true
			client.unverified = !listed
			return client
		}
		lines := r.Header[forwardedFor]
		client.addr, client.found = FromForwardedFor(peer, lines, id.trusts)
		client.unverified = replaced || !listed && lines != nil
	} else {
		client.found = via != ViaAuthorize && peer.IsValid() // the middleware faces clients
	}
	client.viaUnknownProxy = !client.found && (id.hasProxyHeader(r.Header) || via == ViaAuthorize && path != AuthorizePath)
	client.sharing = id.sharingOf(&client, peer, r.Header, via)
	if trusted && id.source.isSet() && client.sharing == notShared {
		client.sharing = sourceMissing
	}
	return client
}

// An addressSource is where the operator has said that trusted proxies put the client's address.
type addressSource struct {
	setting  string // the setting that selects it
	header   string // canonical name
	position int    // of the entry, counted from the right, because anything further left may come from the client
}

func (s addressSource) isSet() bool { return s.header != "" }

// read returns the client's address, if the request has one in this place.
func (s addressSource) read(h http.Header) (netip.Addr, bool) {
	if !s.isSet() {
		return netip.Addr{}, false
	}
	position := 0
	for entry := range entriesFromRight(h[s.header]) {
		position++
		if position == s.position {
			return parseHeaderAddress(s.header, entry)
		}
	}
	return netip.Addr{}, false
}

// parseHeaderAddress parses an address from the header with this canonical name.
func parseHeaderAddress(header, text string) (netip.Addr, bool) {
	// CloudFront always appends a port, and puts no brackets around an IPv6 address.
	if i := strings.LastIndexByte(text, ':'); i >= 0 && header == "Cloudfront-Viewer-Address" {
		if addr, ok := address.Parse(text[:i]); ok {
			return addr, true
		}
	}
	return address.Parse(text)
}

// FromForwardedFor reads X-Forwarded-For from the nearest hop on, as long as the addresses
// belong to trusted proxies. The first other address is the client's. What stands before it was
// written by that client, and proves nothing. If an entry is not an address, the client is
// unknown, and the result is the proxy that added the entry. If all addresses are trusted, the
// first of them is the client.
func FromForwardedFor(nearest netip.Addr, lines []string, trusts func(netip.Addr) bool) (client netip.Addr, found bool) {
	for entry := range entriesFromRight(lines) {
		addr, ok := address.Parse(entry)
		if !ok {
			return nearest, false
		}
		if !trusts(addr) {
			return addr, true
		}
		nearest = addr
		found = true
	}
	return nearest, found
}

// entriesFromRight yields the entries of a comma-separated header, last first. It skips empty entries, as
// RFC 9110, section 5.6.1, requires.
func entriesFromRight(lines []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, line := range slices.Backward(lines) {
			for line != "" {
				comma := strings.LastIndexByte(line, ',')
				entry := strings.TrimSpace(line[comma+1:])
				if entry != "" && !yield(entry) {
					return
				}
				line = line[:max(comma, 0)]
			}
		}
	}
}

// hasProxyHeader reports whether the request has a header that only proxies add.
func (id *Identity) hasProxyHeader(h http.Header) bool {
	if _, ok := h[forwardedFor]; ok {
		return true // the usual case
	}
	if id.hasRouteHeader(h) {
		return true
	}
	for name := range h {
		if name == id.tier || name == id.source.header || isProxyHeader(name) {
			return true
		}
	}
	return false
}

func isProxyHeader(name string) bool {
	switch name {
	case "Forwarded", "Via", "X-Real-Ip":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-") || strings.HasPrefix(name, "X-Original-") || strings.HasPrefix(name, "X-Envoy-")
}
