// Package gate limits HTTP requests by what their headers say. It identifies the client, asks a checker, waits for the
// request's turn and sets the response headers. /v1/authorize, the middleware and the SPOE agent share it.
package gate

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// Config configures a Gate. Only Checker is required. The public httpfront.Config describes the fields.
type Config struct {
	Checker      front.Checker
	Identity     *Identity
	Request      func(r *http.Request, q *limit.Request) error
	Query        func(r *http.Request) string
	FailOpen     bool
	Unchecked    func(err error, allowed bool)
	Edge         bool
	MaxRetryWait time.Duration
	Headers      []string
	Logger       *slog.Logger
	Now          func() time.Time
	Rand         func() float64
}

// ForAuthorize returns a Gate for requests in which a proxy describes its client's request.
func ForAuthorize(cfg Config) *Gate { return newGate(cfg, ViaAuthorize) }

// ForMiddleware returns a Gate for the clients' own requests.
func ForMiddleware(cfg Config) *Gate {
	if cfg.Edge {
		return newGate(cfg, ViaEdge)
	}
	return newGate(cfg, ViaMiddleware)
}

func newGate(cfg Config, via Entrypoint) *Gate {
	g := &Gate{Config: cfg, Backend: backend.Probe(cfg.Checker), via: via, clock: realClock{}}
	if g.Backend.Clock != nil {
		g.clock = g.Backend.Clock
	}
	if g.Now == nil {
		g.Now = g.clock.Now
	}
	if g.Rand == nil {
		g.Rand = rand.Float64
	}
	g.Logger = logqueue.WrapUnflushed(g.Logger)
	if g.Identity == nil {
		g.Identity, _ = NewIdentity(IdentityConfig{}) // the default is valid
	}
	if via != ViaAuthorize {
		g.Identity = g.Identity.forMiddleware()
	}
	g.Identity.warnIfAllAreTrusted(g.Logger)
	return g
}

type realClock struct{}

func (realClock) Now() time.Time { return time.Now() }

func (realClock) Sleep(ctx context.Context, d time.Duration) error { return timing.Sleep(ctx, d) }
