package limiter

import (
	"context"
	"errors"
	"net/http"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// Admin returns a handler for the dashboard, /metrics and every command of the ringlimit program
// except ready. [Limiter.ServeAdmin] serves it on a port of its own. To serve it yourself, mount it at the root of a server.
//
// Unless RINGLIMIT_ADMIN_TOKEN_FILE is set, the handler answers only callers on this machine.
// If it is set, every caller needs a token, except for /metrics and the dashboard's static files.
//
// To add the program's own metrics to /metrics, pass their registry:
//
//	rl.Admin(prometheus.DefaultGatherer)
//
// With a separate cluster, the handler serves only /metrics. It answers other requests with status 501 and the
// address of the servers' dashboard. If the Limiter comes from [New], it answers all requests with status 501.
func (l *Limiter) Admin(own ...ringlimit.Gatherer) http.Handler {
	if l.servers != nil {
		return l.servers.admin(l.metricsHandler(own))
	}
	e := l.embedded
	if e == nil {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			front.NewProblem(http.StatusNotImplemented, "", "this program did not start its node with limiter.Open; use the admin address of a node").Write(w)
		})
	}
	s := e.inputs.Settings
	cfg := admin.Config{
		Editor:         e.editor,
		Identity:       e.identity,
		Checker:        commands{e.node, &l.declared},
		Metrics:        l.metricsHandler(own),
		IgnorePathCase: s.IgnorePathCase,
	}
	if s.AdminTokenFile != "" {
		cfg.NamedTokens = e.inputs.Credentials.AdminTokens
	}
	return admin.Embedded(cfg)
}

// commands makes a node's resets and usage reports search the counters, so that they cover the program's own limits.
type commands struct {
	*node.Node
	declared *declaredLimits
}

func (c commands) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return c.SearchUsage(ctx, req)
}

func (c commands) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	req.Search = true
	result, err := c.Node.ResetWith(ctx, req)
	if invalid, ok := errors.AsType[*limit.InputError](err); ok && invalid.Field == "rule" && c.declared.has(req.Rule) {
		return limit.ResetResult{Rules: []string{req.Rule}}, nil // the client has not used the limit
	}
	return result, err
}
