package httpfront

import (
	"net/http"
	"strings"
)

// isPreflight reports whether a request looks like a CORS preflight, which a browser sends before a request
// to another origin. If the preflight is denied, the browser does not send the real request.
func isPreflight(route string, h http.Header) bool {
	return strings.HasPrefix(route, http.MethodOptions+" ") && h.Get("Origin") != "" && h.Get("Access-Control-Request-Method") != ""
}

// hasCredentials reports whether a request has a header that browsers never send in a preflight.
func hasCredentials(h http.Header) bool { return h["Authorization"] != nil || h["Cookie"] != nil }

// hasOwnAddress reports whether the request's IP address is known, and is not that of an unknown proxy.
func (r *headerRequest) hasOwnAddress() bool { return r.IP.IsValid() && !r.viaUnknownProxy }

// identifyPreflight adjusts a preflight once its key is known. fromHeader reports whether the key is the value of
// a header such as X-API-Key. The request is left without a key if nothing should count it.
func (id *Identity) identifyPreflight(req *headerRequest, fromHeader bool, h http.Header) {
	switch {
	case req.Key == "":
		// Anonymous clients have no quota, so no backstop is derived from it.
		if req.hasOwnAddress() && !id.allowMissing {
			req.Key = addressKeyOf(req.IP)
			req.byAddress = true
		}
	case req.byAddress && req.viaUnknownProxy && req.Limit == nil:
		req.Key = "" // all browsers behind the proxy would share one backstop
	case fromHeader || req.Secret || hasCredentials(h):
		req.Preflight = false // it is forged
	case req.byAddress || req.hasOwnAddress():
		req.Claimed = id.addressLimit
	default:
		req.Preflight = false // only its key can limit it
	}
}
