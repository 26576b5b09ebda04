package httpapi

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

// Limits provides the active rules as JSON.
type Limits interface {
	LimitsJSON() []byte
	TierJSON(tier string) ([]byte, bool) // returns false if the tier does not exist
}

// Config configures [New]. Only Checker is required.
type Config struct {
	Checker backend.Node
	// Limits backs /v1/limits, which leaves out the entries of customers unless Access authenticates callers.
	Limits Limits
	// Access controls who may call the API. If it is nil, everyone may. It does not apply to /livez or /readyz.
	Access *access.Gate
	// Ready backs /readyz. It returns an error if the node must not receive requests. If it is nil,
	// the node is always ready.
	Ready func() error
	// Serving backs /readyz?serving. It returns an error if a ready node is not yet a serving member.
	// If it is nil, the node is always serving.
	Serving func() error
	// Joined backs /readyz?serving=joined. It is like Serving, but ignores network faults once the node has
	// joined its cluster. If it is nil, Serving is used.
	Joined func() error
	// Warnings returns the problems that /readyz lists although the node is serving. It may be nil.
	Warnings func() []string
	// Number is the node's own number, as in [limit.Verdict].Owner. If it is not 0, the response to a batch
	// contains it, so that a caller can tell which of its addresses leads to an owner.
	Number uint32
	// Unrouted, if not nil, is called for each request that gets status 404 or 405 because no endpoint
	// accepts its path and method. Use it to notice misconfigured gateways.
	Unrouted func(r *http.Request)
	// MissingRoute, if not nil, is called when a gateway calls /v1/authorize without the route of its client's
	// request. Rules for that route cannot apply then.
	MissingRoute func(r *http.Request)
	// Loopback declares that the handler of [New] listens on a loopback address. Unless the server
	// requires tokens or uses TLS, it then shows rules only to requests whose Host is localhost or an
	// IP address, so that web pages cannot read them through DNS rebinding. /v1/authorize accepts any
	// Host.
	Loopback bool

	// These mean the same as in the middleware's configuration.
	Identity     *gate.Identity
	MaxRetryWait time.Duration
	Logger       *slog.Logger
	Now          func() time.Time
	Rand         func() float64
}

func (c Config) withDefaults() Config {
	if c.Ready == nil {
		c.Ready = func() error { return nil }
	}
	if c.Serving == nil {
		c.Serving = func() error { return nil }
	}
	if c.Joined == nil {
		c.Joined = c.Serving
	}
	if c.Warnings == nil {
		c.Warnings = func() []string { return nil }
	}
	if c.Unrouted == nil {
		c.Unrouted = func(*http.Request) {}
	}
	return c
}

func (c *Config) forGate() gate.Config {
	return gate.Config{Checker: c.Checker, Identity: c.Identity, MaxRetryWait: c.MaxRetryWait, Logger: c.Logger, Now: c.Now, Rand: c.Rand}
}
