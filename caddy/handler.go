// Package caddylimit adds ringlimit to Caddy. It provides the handler ringlimit, which limits
// requests, and the app ringlimit, which runs a cluster node inside Caddy. See docs/reference/caddy.md.
package caddylimit

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"golang.org/x/net/http/httpguts"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/limit"
)

func init() {
	caddy.RegisterModule(new(Handler))
	caddy.RegisterModule(new(App))
	caddy.RegisterModule(errorHeaders{})
}

// Handler limits the requests that pass through it. It sends its checks to Nodes, or to the node of
// the [App] if Nodes is empty.
type Handler struct {
	Cluster
	// Key lists where to find the client's key, as identity.key does. Default: header:X-API-Key, then ip.
	Key []string `json:"key,omitempty"`
	// User is the client's key, written with placeholders such as {http.auth.user.id}. If it expands
	// to an empty string, the client is identified by Key if that is set, and otherwise by its IP
	// address.
	User string `json:"user,omitempty"`
	// Tier is the client's tier. It may contain placeholders.
	Tier string `json:"tier,omitempty"`
	// Attributes, Missing, AddressLimit and IPv6Prefix mean the same as the identity settings with these names.
	Attributes   map[string]string `json:"attributes,omitempty"`
	Missing      string            `json:"missing,omitempty"`
	AddressLimit string            `json:"address_limit,omitempty"`
	IPv6Prefix   int               `json:"ipv6_prefix,omitempty"`
	// TrustedProxies, ClientIPHeader and ProxyCount mean the same as the identity settings with these names. If they are
	// not set, the handler uses the trusted proxies of Caddy's server, or else trusts private networks by default.
	TrustedProxies []string `json:"trusted_proxies,omitempty"`
	ClientIPHeader string   `json:"client_ip_header,omitempty"`
	ProxyCount     int      `json:"proxy_count,omitempty"`
	// WhenGone selects what happens to a request if no node answers: "open" (the default) allows it,
	// and "closed" denies it with status 503. If Caddy or the node is only overloaded, or if the nodes
	// refuse the token, the request is always denied.
	WhenGone string `json:"when_gone,omitempty"`
	// Refusal selects how a denied request is answered. With "respond" (the default), the handler
	// writes the response. With "error", it returns an error for the server's error routes to handle.
	Refusal string `json:"refusal,omitempty"`
	// CostHeader is the name of a response header or trailer that reports the request's cost, for
	// rules with an estimate.
	CostHeader string `json:"cost_header,omitempty"`
	// MaxRetryWait, if set, adds the header X-Should-Retry: false to a denial whose wait is longer, or
	// that can never succeed.
	MaxRetryWait caddy.Duration `json:"max_retry_wait,omitempty"`

	limiter *httpfront.Limiter
	log     *slog.Logger
	release func() error // gives the client back; nil: there is none
	running atomic.Int64 // requests
}

var (
	_ caddy.Provisioner           = (*Handler)(nil)
	_ caddy.CleanerUpper          = (*Handler)(nil)
	_ caddyhttp.MiddlewareHandler = (*Handler)(nil)
)

// CaddyModule implements caddy.Module.
func (*Handler) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "http.handlers.ringlimit", New: func() caddy.Module { return new(Handler) }}
}

// Provision implements caddy.Provisioner.
func (h *Handler) Provision(ctx caddy.Context) error {
	h.log = logqueue.Wrap(ctx.Slogger())
	whenGone := cmp.Or(h.WhenGone, "open")
	if whenGone != "open" && whenGone != "closed" {
		return fmt.Errorf("when_gone: is %q; want open or closed", h.WhenGone)
	}
	if h.Refusal != "" && h.Refusal != "respond" && h.Refusal != "error" {
		return fmt.Errorf("refusal: is %q; want respond or error", h.Refusal)
	}
	if h.CostHeader != "" && !httpguts.ValidHeaderFieldName(h.CostHeader) {
		return fmt.Errorf("cost_header: is %q; want the name of a header, such as X-Tokens", h.CostHeader)
	}
	maxRetryWait := time.Duration(h.MaxRetryWait)
	if maxRetryWait < 0 {
		return fmt.Errorf("max_retry_wait: is %v; want a positive duration such as 1m", maxRetryWait)
	}
	who := httpfront.IdentityConfig{
		Key: h.Key, Missing: h.Missing, AddressLimit: h.AddressLimit, IPv6Prefix: h.IPv6Prefix, Attributes: h.Attributes,
		TrustedProxies: h.TrustedProxies, ClientIPHeader: h.ClientIPHeader, ProxyCount: h.ProxyCount, SettingNames: h.settingNames(),
	}
	server, _ := ctx.Value(caddyhttp.ServerCtxKey).(*caddyhttp.Server)
	if !h.hasProxySettings() && server != nil && hasTrustedProxies(server) {
		who.TrustedProxies = []string{"none"} // complete applies the server's list
	}
	if h.User == "" {
		who = httpfront.IdentityConfig(gate.IdentityConfig(who).WithDefaults())
	}
	identity, err := httpfront.NewIdentity(who)
	if err != nil {
		return err
	}
	unchecked, err := newUncheckedCounters(ctx.GetMetricsRegistry())
	if err != nil {
		return err
	}
	checker, err := h.checker(ctx, unchecked)
	if err != nil {
		return err
	}
	h.limiter = httpfront.NewLimiter(httpfront.Config{
		Checker: checker, Identity: identity, Request: h.complete, Edge: true, FailOpen: whenGone == "open", Logger: h.log,
		CostHeader: h.CostHeader, MaxRetryWait: maxRetryWait, Query: originalQuery, Unchecked: unchecked.count,
	})
	addErrorHeaders(ctx)
	return nil
}

// hasProxySettings reports whether the handler finds the client's address itself, instead of asking Caddy's server.
func (h *Handler) hasProxySettings() bool {
	return len(h.TrustedProxies) > 0 || h.ClientIPHeader != "" || h.ProxyCount != 0
}

// settingNames returns the names of the identity settings in a Caddyfile.
func (h *Handler) settingNames() map[string]string {
	names := map[string]string{
		"trusted_proxies":  "trusted_proxies in the global option servers",
		"client_ip_header": "client_ip_header",
		"proxy_count":      "proxy_count",
		"address_limit":    "address_limit",
	}
	if h.hasProxySettings() {
		names["trusted_proxies"] = "trusted_proxies in the ringlimit directive"
	}
	return names
}

func (h *Handler) checker(ctx caddy.Context, unchecked *uncheckedCounters) (front.Checker, error) {
	if len(h.Nodes) > 0 {
		c, release, err := h.connect(h.log)
		h.release = release
		return closedIfRefused{Client: c, refused: unchecked.refused}, err
	}
	if h.Timeout != 0 || h.TokenFile != "" || h.TLS != nil {
		return nil, errors.New("timeout, token_file and tls apply only to remote nodes, and no node addresses are set")
	}
	app, err := ctx.AppIfConfigured(appName)
	if errors.Is(err, caddy.ErrNotConfigured) {
		return nil, errors.New("no ringlimit node is configured: list the gRPC addresses of your nodes, as in `ringlimit 10.0.0.1:7701`, or run a node inside Caddy with the global option ringlimit")
	}
	if err != nil {
		return nil, err
	}
	return app.(*App).node, nil
}

// Cleanup implements caddy.CleanerUpper.
func (h *Handler) Cleanup() error {
	if h.log != nil {
		logqueue.Flush(h.log)
	}
	if h.release == nil {
		return nil
	}
	if h.running.Load() == 0 {
		return h.release()
	}
	go func() { // requests outlive a reload, and to close their client would end their holds
		for h.running.Load() > 0 {
			time.Sleep(100 * time.Millisecond)
		}
		if err := h.release(); err != nil {
			h.log.Warn("cannot close the client of a previous configuration", "error", err)
		}
	}()
	return nil
}

// ServeHTTP implements caddyhttp.MiddlewareHandler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request, next caddyhttp.Handler) (err error) {
	h.running.Add(1)
	defer h.running.Add(-1)
	admitted := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { err = next.ServeHTTP(w, r) })
	if h.Refusal != "error" {
		h.limiter.Serve(w, r, admitted)
		return err
	}
	problem := h.limiter.TryServe(w, r, admitted)
	if problem != nil {
		return caddyhttp.Error(problem.Status, errors.New(cmp.Or(problem.Detail, problem.Title)))
	}
	return err
}

// complete adds what Caddy knows about a request.
func (h *Handler) complete(r *http.Request, q *limit.Request) error {
	ctx := r.Context()
	if original, ok := ctx.Value(caddyhttp.OriginalRequestCtxKey).(http.Request); ok {
		q.Route = original.Method + " " + original.URL.EscapedPath() // rules are for what clients send, not for rewrites
	}
	if proxied, _ := caddyhttp.GetVar(ctx, caddyhttp.TrustedProxyVarKey).(bool); proxied && !h.hasProxySettings() {
		if client := forwardedClient(r); client.IsValid() {
			q.IP = client
		}
	}
	if h.User != "" || h.Tier != "" {
		placeholders := ctx.Value(caddy.ReplacerCtxKey).(*caddy.Replacer)
		q.Key, q.Tier = placeholders.ReplaceAll(h.User, ""), placeholders.ReplaceAll(h.Tier, "")
	}
	return nil
}

// originalQuery returns the query string from before any rewrite.
func originalQuery(r *http.Request) string {
	if original, ok := r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request); ok {
		return original.URL.RawQuery
	}
	return r.URL.RawQuery
}
