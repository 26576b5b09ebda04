package gate

import (
	"net/http"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// sharing says whether the address of a request is that of a proxy, and so stands for all of the proxy's clients.
// It leads only to warnings. A client must not be able to change how it is counted by posing as a proxy.
type sharing uint8

const (
	notShared sharing = iota
	// maybeShared is for a public address that connects directly and names a client. It may be a cloud's load
	// balancer, but any client can send such a request.
	maybeShared
	// viaSidecar is for a request from a sidecar that may be trusted, but names no client. The sidecar may be relaying
	// a health probe, or all requests to a port that it treats as TCP.
	viaSidecar
	// sourceMissing is for a request from a trusted proxy that has no address where the operator has said it would be.
	// It may be a health probe, or a proxy may be dropping the header.
	sourceMissing
	shared
)

// sharingOf examines the client's address. peer is the address of the connection.
func (id *Identity) sharingOf(client *clientAddress, peer netip.Addr, h http.Header, via Entrypoint) sharing {
	switch {
	case client.viaUnknownProxy:
		return shared
	case address.IsSidecar(client.addr):
		if id.trusts(client.addr) || via == ViaEdge && h["X-Forwarded-For"] == nil { // an edge has its own trusted proxies
			return viaSidecar
		}
		return shared
	case id.trusts(client.addr): // the client is in the proxies' network
		return notShared
	case !address.IsInternal(client.addr):
		if client.addr == peer && via == ViaMiddleware && forwardsOther(h, peer) {
			return maybeShared
		}
		return notShared
	case h["X-Forwarded-For"] == nil && id.hasProxyHeader(h), forwardsOther(h, client.addr):
		return shared
	}
	return notShared
}

// forwardsOther reports whether X-Forwarded-For begins with an address other than addr.
func forwardsOther(h http.Header, addr netip.Addr) bool {
	first, _, _ := strings.Cut(h.Get("X-Forwarded-For"), ",")
	if first == "" {
		return false
	}
	client, _ := address.Parse(first)
	return client != addr
}
