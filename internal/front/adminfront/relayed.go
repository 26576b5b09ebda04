package adminfront

import (
	"net/http"
	"strings"
)

// isForwarded reports whether a request has a header that proxies add. A proxy that adds none looks like a local
// program, and only [Config].Private keeps its visitors out.
func isForwarded(r *http.Request) bool {
	for name := range r.Header {
		switch name {
		case "Forwarded", "Via", "X-Real-Ip", "X-Client-Ip", "True-Client-Ip", "Cf-Connecting-Ip", "X-Envoy-External-Address":
			return true
		}
		if strings.HasPrefix(name, "X-Forwarded-") {
			return true
		}
	}
	return authorization(r, "Basic") != "" // only a proxy asks for a password
}

// isFromBrowser reports whether a web browser has sent a request. Browsers send Sec-Fetch-Site only over TLS and to
// loopback addresses, but they all have "Gecko" in their User-Agent. Scripts must not match: Node.js sends
// Sec-Fetch-Mode, and PowerShell calls itself Mozilla.
func isFromBrowser(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Site") != "" || r.Header.Get("Origin") != "" || strings.Contains(r.UserAgent(), "Gecko")
}
