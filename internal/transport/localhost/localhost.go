// Package localhost protects servers on a loopback address from DNS rebinding.
//
// Such a server trusts everybody who can connect, but a browser on the same machine connects on
// behalf of any web page. If the page's name is made to resolve to 127.0.0.1, the page can read the
// server's responses. Its requests still have the page's name as their Host, which gives them away.
package localhost

import (
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/transport/contenttype"
)

// Named reports whether the request's Host does not depend on DNS: it is an IP address, localhost, or a
// name below localhost. A request without a Host, as HTTP/1.0 allows, does not come from a browser.
func Named(r *http.Request) bool {
	host, _ := splitHost(r.Host)
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	if name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// NamedExactly is [Named], but an IP address must be a loopback address or the address that the client
// connected to.
func NamedExactly(r *http.Request) bool {
	host, _ := splitHost(r.Host)
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return Named(r)
	}
	ip = ip.Unmap()
	return ip.IsLoopback() || ip == serverAddress(r).Addr()
}

// FromSidecar reports whether a service mesh has delivered the request. Its address may be a loopback address, but
// its caller is on another machine, and can send any Host.
func FromSidecar(r *http.Request) bool {
	from, _ := address.Parse(r.RemoteAddr)
	return address.IsSidecar(from)
}

// SidecarAdvice is the reason to give a client whose request is [FromSidecar].
const SidecarAdvice = "this request came through a service mesh, and only local callers may send it without a token"

// FromReboundPage reports whether a POST request comes from a page whose name resolves to this
// server. Browsers add an Origin to every POST, and the page must use this server's port. A program
// or a proxy that merely calls the server by another name does not match.
func FromReboundPage(r *http.Request) bool {
	if len(r.Header["Origin"]) == 0 || Named(r) {
		return false
	}
	_, port := splitHost(r.Host)
	return port == strconv.Itoa(int(serverAddress(r).Port()))
}

// FromWebPage reports whether a POST request comes straight from a web page, for a server that has no pages of its own
// and never allows CORS.
//
// A page of another origin cannot send JSON to such a server, because the browser would first ask for permission. So
// JSON with a foreign Origin comes from a gateway that passes on the headers of its client.
func FromWebPage(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	isOwnOrigin := origin == "null" || strings.HasSuffix(origin, "://"+r.Host) // a page can hide its origin as null
	if isOwnOrigin && FromReboundPage(r) {
		return true
	}
	return !hasJSON(r) && new(http.CrossOriginProtection).Check(r) != nil
}

// hasJSON reports whether the Content-Type is JSON. It refuses a list of types, which a browser may read differently.
func hasJSON(r *http.Request) bool {
	media, _ := contenttype.Parse(r.Header.Get("Content-Type"))
	return media == contenttype.JSON || strings.HasPrefix(media, "application/") && strings.HasSuffix(media, "+json")
}

// NoPagesAdvice is the reason to give a client whose request is [FromWebPage].
const NoPagesAdvice = "Origin: web pages may not send this request without a token"

// Advice is the reason to give a client whose Host is refused.
const Advice = "Host: must be localhost or an IP address, because this port listens on loopback and needs no token"

// Only returns a handler that responds with status 403 if the request is [FromSidecar] or is not [Named].
func Only(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if FromSidecar(r) {
			http.Error(w, SidecarAdvice, http.StatusForbidden)
			return
		}
		if !Named(r) {
			http.Error(w, Advice, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// NoWebPages returns a handler that responds with status 403 if the request is [FromWebPage].
func NoWebPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if FromWebPage(r) {
			http.Error(w, NoPagesAdvice, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// splitHost splits the value of a Host header. The port is 80 if the header has none.
func splitHost(header string) (host, port string) {
	host, port, err := net.SplitHostPort(header)
	if err != nil {
		return strings.TrimSuffix(strings.TrimPrefix(header, "["), "]"), "80"
	}
	return host, port
}

// serverAddress returns the address that the client connected to, or the zero value if it is unknown.
// It drops the zone, which a Host does not have.
func serverAddress(r *http.Request) netip.AddrPort {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	local := at.AddrPort()
	return netip.AddrPortFrom(local.Addr().Unmap().WithZone(""), local.Port())
}
