package caddylimit

import (
	"net/http"
	"net/netip"
	"reflect"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// hasTrustedProxies reports whether the server's options list trusted proxies. Caddy keeps the list in an unexported
// field. If a later version lacks that field, the answer is true, so that only Caddy decides whom to trust.
func hasTrustedProxies(server *caddyhttp.Server) bool {
	ranges := reflect.ValueOf(server).Elem().FieldByName("trustedProxies")
	return server.TrustedProxiesUnix || !ranges.IsValid() || !ranges.IsZero()
}

// forwardedClient returns the client's address for a request from one of the server's trusted proxies, or the zero Addr.
//
// Without trusted_proxies_strict, Caddy takes the first address of X-Forwarded-For, which the client can write. So
// forwardedClient reads the headers again, from the right.
func forwardedClient(r *http.Request) netip.Addr {
	server, ok := r.Context().Value(caddyhttp.ServerCtxKey).(*caddyhttp.Server)
	if !ok {
		return netip.Addr{}
	}
	if server.TrustedProxiesStrict > 0 {
		text, _ := caddyhttp.GetVar(r.Context(), caddyhttp.ClientIPVarKey).(string)
		client, _ := address.Parse(text)
		return client
	}
	trusts := func(addr netip.Addr) bool { return isTrustedProxy(server, r, addr) }
	for _, name := range server.ClientIPHeaders {
		if client, _ := gate.FromForwardedFor(netip.Addr{}, r.Header.Values(name), trusts); client.IsValid() {
			return client
		}
	}
	return netip.Addr{}
}

// isTrustedProxy reports whether addr is in the server's trusted ranges. Caddy does not export the ranges, and they may
// change while it runs, so this asks how Caddy would treat r if it came from addr.
func isTrustedProxy(server *caddyhttp.Server, r *http.Request, addr netip.Addr) bool {
	probe := *r
	probe.RemoteAddr = netip.AddrPortFrom(addr, 0).String()
	prepared := caddyhttp.PrepareRequest(&probe, caddy.NewEmptyReplacer(), nil, server)
	trusted, _ := caddyhttp.GetVar(prepared.Context(), caddyhttp.TrustedProxyVarKey).(bool)
	return trusted
}
