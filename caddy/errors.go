package caddylimit

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
)

// errorHeaders runs before a server's error routes, and keeps a backend in those routes from repeating the headers of
// the limits. [Handler] cannot do that itself, because Caddy starts the error routes after it has returned. A route can
// still replace or delete the headers with the header directive.
type errorHeaders struct{}

const errorHeadersJSON = `{"handler":"ringlimit_error_headers"}`

// CaddyModule implements caddy.Module.
func (errorHeaders) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.ringlimit_error_headers", New: func() caddy.Module { return new(errorHeaders) }}
}

// addErrorHeaders puts errorHeaders in front of the error routes of the server that is being provisioned.
func addErrorHeaders(ctx caddy.Context) {
	server, ok := ctx.Value(caddyhttp.ServerCtxKey).(*caddyhttp.Server)
	if !ok || server.Errors == nil || len(server.Errors.Routes) == 0 {
		return
	}
	// Caddy provisions the error routes after the primary ones, and they must not change once it has begun.
	if !slices.ContainsFunc(server.Routes, awaitsProvisioning) {
		return
	}
	handler := json.RawMessage(errorHeadersJSON)
	first := server.Errors.Routes[0].HandlersRaw
	if len(first) == 1 && bytes.Equal(first[0], handler) {
		return // another Handler has added it
	}
	route := caddyhttp.Route{HandlersRaw: []json.RawMessage{handler}}
	server.Errors.Routes = slices.Insert(server.Errors.Routes, 0, route)
}

func awaitsProvisioning(route caddyhttp.Route) bool { return len(route.HandlersRaw) > 0 }

// ServeHTTP implements caddyhttp.MiddlewareHandler.
func (errorHeaders) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) error {
	if w.Header().Get("RateLimit-Policy") == "" {
		return next.ServeHTTP(w, r)
	}
	return next.ServeHTTP(firstValueWriter{&caddyhttp.ResponseWriterWrapper{ResponseWriter: w}}, r)
}

// firstValueWriter sends only the first value of each header of the limits. A reverse proxy adds those of its backend
// after ours, and always calls WriteHeader.
type firstValueWriter struct {
	*caddyhttp.ResponseWriterWrapper
}

func (w firstValueWriter) WriteHeader(status int) {
	header := w.Header()
	for name, values := range header {
		if len(values) > 1 && (front.IsLimitHeader(name) || name == "Retry-After" || name == limitheaders.ShouldRetryHeader) {
			header[name] = values[:1]
		}
	}
	w.ResponseWriterWrapper.WriteHeader(status)
}
