package httpfront

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// isPreflight reports whether a request looks like a CORS preflight, which a browser sends before a request
// to another origin. If the preflight is denied, the browser does not send the real request.
func isPreflight(route string, r *http.Request) bool {
	if !strings.HasPrefix(route, http.MethodOptions+" ") || announcesBody(r) {
		return false
	}
	return r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// announcesBody reports whether a request announces a body. Requests that HAProxy or Fiber describe have only the headers.
// Over HTTP/3, the length is unknown even without a body; see dropUnannouncedBody.
func announcesBody(r *http.Request) bool {
	if r.ContentLength > 0 || r.ContentLength < 0 && r.ProtoMajor != 3 {
		return true
	}
	isPositive := func(length string) bool { return strings.TrimLeft(length, "0") != "" }
	return r.Header["Transfer-Encoding"] != nil || slices.ContainsFunc(r.Header["Content-Length"], isPositive)
}

// dropUnannouncedBody makes sure that the handler of a preflight reads no body. HTTP/3 servers cannot tell
// in advance whether a body follows, and counting all their preflights as ordinary requests would use up quotas.
func dropUnannouncedBody(r *http.Request) {
	if r.ContentLength < 0 {
		r.Body = http.NoBody
		r.ContentLength = 0
	}
}

// hasCredentials reports whether a request has a header that browsers never send in a preflight.
func hasCredentials(h http.Header) bool { return h["Authorization"] != nil || h["Cookie"] != nil }

// hasOwnAddress reports whether the request's IP address is known, and is not that of an unknown proxy.
func (r *headerRequest) hasOwnAddress() bool { return r.IP.IsValid() && !r.viaUnknownProxy }

// identifyPreflight adjusts a preflight once its key is known. fromHeader reports whether the key is the value of
// a header such as X-API-Key. The request is left without a key if nothing should count it.
func (id *Identity) identifyPreflight(req *headerRequest, fromHeader bool, h http.Header) {
	switch {
	case req.Key == "" && id.allowMissing:
	case req.Key == "" && req.hasOwnAddress():
		// Anonymous clients have no quota, so no backstop is derived from it.
		req.Key = addressKeyOf(req.IP)
		req.byAddress = true
	case req.Key == "", req.byAddress && req.viaUnknownProxy && req.Limit == nil:
		req.skipAddressLimits()
	case fromHeader || req.Secret || hasCredentials(h):
		req.Preflight = false // it is forged
	case req.byAddress || req.hasOwnAddress():
		req.Claimed = id.addressLimit
	default:
		req.Preflight = false // only its key can limit it
	}
}

// skipAddressLimits prepares an anonymous preflight whose own IP address is unknown. All browsers behind a proxy would
// share the limits of its address, so the address moves into the key, where only the lists blocked and exempt use it.
// The preflight must still be checked, because a rule may count it by an attribute.
func (r *headerRequest) skipAddressLimits() {
	r.Key = unknownAddressKey
	if r.IP.IsValid() {
		r.Key = addressKeyOf(r.fullIP())
	}
	r.byAddress = true
	r.IP = netip.Addr{}
	r.FullIP = netip.Addr{}
	r.sharing = notShared
}
