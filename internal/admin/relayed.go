package admin

import (
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/front"
)

// isForwarded reports whether a request has a header that proxies add, or uses HTTP/1.0, as nginx does when it has only a
// proxy_pass line. A proxy that leaves neither trace looks like a local program, and only [Config].Private keeps its
// visitors out.
func isForwarded(r *http.Request) bool {
	if !r.ProtoAtLeast(1, 1) {
		return true
	}
	for name := range r.Header {
		switch name {
		case "Forwarded", "Via", "X-Real-Ip", "X-Client-Ip", "True-Client-Ip", "Cf-Connecting-Ip", "X-Envoy-External-Address",
			"X-Envoy-Internal", "X-Envoy-Expected-Rq-Timeout-Ms":
			return true
		}
		if strings.HasPrefix(name, "X-Forwarded-") {
			return true
		}
	}
	return authorization(r, "Basic") != "" // only a proxy asks for a password
}

// refuseForwarded returns the response of a server without tokens to a forwarded request.
func refuseForwarded() error {
	return front.NewProblem(http.StatusForbidden, "", "this request came through a proxy or uses HTTP/1.0, so it needs an admin token, but this node has none; "+
		"set admin_token_file (in a Go program, RINGLIMIT_ADMIN_TOKEN_FILE or admin.Config.Token), and send the token as Ringlimit-Token: TOKEN")
}

// isFromBrowser reports whether a web browser has sent a request. Browsers send Sec-Fetch-Site only over TLS and to
// loopback addresses, but they all have "Gecko" in their User-Agent. Scripts must not match: Node.js sends
// Sec-Fetch-Mode, and PowerShell calls itself Mozilla.
func isFromBrowser(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Site") != "" || r.Header.Get("Origin") != "" || strings.Contains(r.UserAgent(), "Gecko")
}
