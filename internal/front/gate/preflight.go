package gate

import (
	"net/http"
	"slices"
	"strings"
)

// isPreflight reports whether a request looks like a CORS preflight, which a browser sends before a request
// to another origin. If the preflight is denied, the browser does not send the real request.
func isPreflight(route string, r *http.Request, via Entrypoint) bool {
	if !strings.HasPrefix(route, http.MethodOptions+" ") || announcesBody(r) {
		return false
	}
	if r.ContentLength < 0 && !canDropBody(r, via) {
		return false
	}
	return r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// announcesBody reports whether a request announces a body. Requests that HAProxy or Fiber describe have only the headers.
func announcesBody(r *http.Request) bool {
	if r.ContentLength > 0 {
		return true
	}
	isPositive := func(length string) bool { return strings.TrimLeft(length, "0") != "" }
	return r.Header["Transfer-Encoding"] != nil || slices.ContainsFunc(r.Header["Content-Length"], isPositive)
}

// canDropBody reports whether dropUnannouncedBody can keep a body of unknown length from the application. In HTTP/1,
// such a body is chunked, and so announced. A gateway that asks /v1/authorize forwards its own copy of the body.
func canDropBody(r *http.Request, via Entrypoint) bool {
	return r.ProtoMajor >= 2 && via != ViaAuthorize
}

// dropUnannouncedBody makes sure that the handler of a preflight reads no body. HTTP/2 and HTTP/3 servers cannot always
// tell in advance whether a body follows, and counting such preflights as ordinary requests would use up quotas.
func dropUnannouncedBody(r *http.Request) {
	if r.ContentLength >= 0 {
		return
	}
	if r.Body != nil {
		_ = r.Body.Close() // the handler may get another copy of the request, which shares the body
	}
	r.Body = http.NoBody
	r.ContentLength = 0
}

// hasCredentials reports whether a request has a header that browsers never send in a preflight.
func hasCredentials(h http.Header) bool { return h["Authorization"] != nil || h["Cookie"] != nil }

// identifyPreflight adjusts a preflight once its key is known. fromHeader reports whether the key is the value of
// a header such as X-API-Key. The request is left without a key if nothing should count it.
func (id *Identity) identifyPreflight(req *headerRequest, fromHeader bool, h http.Header) {
	switch {
	case hasCredentials(h):
		req.Preflight = false // it is forged
	case req.Key == "" && id.allowMissing:
	case req.Key == "" && req.IP.IsValid():
		// Anonymous clients have no quota, so no backstop is derived from it.
		req.Key = addressKeyOf(req.IP)
		req.ByAddress = true
	case req.Key == "":
		req.Key = UnknownAddressKey
		req.ByAddress = true
		req.sharing = notShared
	case fromHeader || req.Secret:
		req.Preflight = false // it is forged
	default:
		req.Claimed = id.addressLimit && req.IP.IsValid()
	}
}
