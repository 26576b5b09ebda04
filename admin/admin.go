// Package admin serves the admin API for a node that is embedded in a program. The API is the same as
// that of the ringlimit command: the dashboard, rule changes, metrics, profiles, and the endpoints
// that all commands use. Pass its address as --admin, or as --server to "ringlimit check", "reset" and
// "usage KEY".
//
//	go http.ListenAndServe("127.0.0.1:7704", admin.Handler(node, admin.Config{}))
package admin

import (
	"log/slog"
	"net/http"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// A Token is a bearer token with a role and a name.
type Token struct {
	Secret []byte // what callers send as a bearer token
	Role   Role
	Name   string // identifies the token in the history and the log; it may be empty
}

// A Role says what a [Token] may do; see docs/reference/security.md.
type Role string

// Each role includes the ones before it.
const (
	RoleRead    Role = "read"    // read everything but backups, and change nothing
	RoleSupport Role = "support" // also reset, temporarily override, ban and unban one customer
	RoleFull    Role = "full"    // do everything
)

// Config configures [Handler]. All fields are optional.
type Config struct {
	// Token is a bearer token with the role full. Use a long, random value.
	//
	// If Token or Tokens is set, every endpoint requires a token, except /metrics and the dashboard's
	// static files. Otherwise only callers on this machine are served, and forwarded requests are refused.
	Token []byte
	// Tokens are more bearer tokens, each with a role and a name. A token without a role may do nothing.
	Tokens []Token
	// Gatherer adds the program's own metrics to the node's at /metrics. An example is prometheus.DefaultGatherer.
	// If it has the node's metrics too, they appear once, with the labels that it gives them.
	Gatherer ringlimit.Gatherer
	// Identity and IgnorePathCase must match the node's settings, so that commands explain rules the
	// way the node applies them.
	Identity       *httpfront.Identity
	IgnorePathCase bool
	// Logger receives each rule change with its author. If it is nil, nothing is logged.
	Logger *slog.Logger
}

// Handler returns the node's admin API; see docs/reference/http-api.md. The handler must be mounted at the root
// of its server.
func Handler(n *ringlimit.Node, cfg Config) http.Handler {
	running := (*node.Handle)(n).Node()
	metrics := meter.Handler(running.Registry())
	if cfg.Gatherer != nil {
		metrics = meter.Handler(cfg.Gatherer, running.Registry())
	}
	if cfg.Identity == nil {
		cfg.Identity, _ = httpfront.NewIdentity(httpfront.IdentityConfig{}) // the default is valid
	}
	cfg.Logger = logqueue.WrapUnflushed(cfg.Logger)
	editor := admin.NewEditor(func() (*node.Node, error) { return running, nil }, cfg.Logger, cfg.Logger)
	api := admin.Config{Editor: editor, Identity: cfg.Identity, Checker: running, Metrics: metrics, IgnorePathCase: cfg.IgnorePathCase}
	if len(cfg.Token) > 0 {
		api.Token = cfg.Token
	}
	if len(cfg.Tokens) > 0 {
		var tokens []access.AdminToken
		for _, t := range cfg.Tokens {
			tokens = append(tokens, access.AdminToken{Secret: t.Secret, Role: access.Role(t.Role), Name: t.Name})
		}
		api.NamedTokens = func() []access.AdminToken { return tokens }
	}
	return admin.Embedded(api)
}
