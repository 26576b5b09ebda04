package gate

import (
	"net/http"
	"strings"
)

// LacksRoute reports whether a gateway has called /v1/authorize without its client's route. checked is the
// route of the check, which is then that of the call itself.
func (id *Identity) LacksRoute(r *http.Request, checked string) bool {
	if !strings.HasSuffix(checked, AuthorizePath) || r.URL.Path != AuthorizePath {
		return false
	}
	// The client of a correct gateway can request /v1/authorize too, and must not raise an alarm that way.
	forwarded, _ := id.forwardedRoute(r.Header)
	if forwarded != "" {
		return false
	}
	return id.describesClient(r.Header) || hasGatewayOption(r)
}

// hasGatewayOption reports whether the query has an option that only a gateway or a middleware needs. By default,
// nginx's auth_request sends no header about its client, so deny_status is the only sign of it.
func hasGatewayOption(r *http.Request) bool {
	if r.URL.RawQuery == "" {
		return false
	}
	query := r.URL.Query()
	return query.Has("deny_status") || query.Has("unidentified_status")
}

// describesClient reports whether the headers have the address of a client or a part of its route. Health checks have
// neither, even if a sidecar adds other proxy headers to them.
func (id *Identity) describesClient(h http.Header) bool {
	for _, name := range [...]string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "X-Original-Url"} {
		if h[name] != nil {
			return true
		}
	}
	return id.hasRouteHeader(h)
}

func (id *Identity) hasRouteHeader(h http.Header) bool {
	for _, route := range id.routes {
		if h[route.method] != nil || h[route.uri] != nil {
			return true
		}
	}
	return false
}
