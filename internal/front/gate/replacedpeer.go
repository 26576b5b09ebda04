package gate

import (
	"net/http"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// isReplaced reports whether other middleware, such as chi's RealIP, has replaced the address of the connection with
// one from a header that the client may have written. peer is the parsed RemoteAddr.
//
// That the address appears in a header proves nothing, because a client can put its own address there. But net/http's
// server always gives RemoteAddr a port, and such middleware leaves the port out.
func isReplaced(r *http.Request, peer netip.Addr) bool {
	if !peer.IsValid() || address.HasPort(r.RemoteAddr) || r.Context().Value(http.ServerContextKey) == nil {
		return false
	}
	for _, name := range [...]string{forwardedFor, "X-Real-Ip", "True-Client-Ip"} {
		for entry := range entriesFromRight(r.Header[name]) {
			if addr, _ := address.Parse(entry); addr == peer {
				return true
			}
		}
	}
	return false
}
