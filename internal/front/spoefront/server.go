// Package spoefront is internal machinery that serves as an agent for HAProxy's Stream Processing Offload Engine (SPOE).
// HAProxy sends the agent a message for each request, and receives variables that tell whether the request is
// allowed:
//
//	args src=src method=method path=path headers=req.hdrs_bin disconnect=int(99)   and, if needed, query=query tier=… token=… unidentified_status=int(400)
//
//	status       200; 400, 429 or 503 for a denial; 0 if nothing was decided
//	body         the response body of a denial
//	ratelimit …  each rate limit header, in lowercase with _ instead of -
//
// The agent identifies the client as the middleware does in a gateway; see [httpfront.Config].Edge.
// The HAProxy configuration is in examples/gateways/haproxy-spoe.
//
// The package uses haproxy-go to read and write values, but not its server. That server handles only
// one message per CPU at a time, which is too few when checks wait for other nodes, and it cannot be
// stopped without losing answers.
package spoefront

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Config configures a [Server]. Only Checker is required.
type Config struct {
	Checker  front.Checker
	Identity httpfront.IdentityConfig // Tier and Route are ignored, because the message contains both
	Access   *access.Gate             // nil: everyone may call
	// Ready returns an error if HAProxy should use other nodes. The server then rejects new
	// connections, closes existing connections once their messages are answered, and after that fails
	// health checks. If Ready is nil, the server is always ready.
	Ready  func() error
	Logger *slog.Logger // nil: nothing is logged
	// MaxRetryWait means the same as in [httpfront.Config]. HAProxy gets the variable x_should_retry.
	MaxRetryWait time.Duration
	// Inspect, if not nil, gets the first bytes of each connection, or the error that came instead, such as a failed
	// TLS handshake. Use it to notice misconfigured callers. It may answer the caller and close the connection.
	Inspect func(c net.Conn, first []byte, err error)
}

// Server answers HAProxy's messages.
type Server struct {
	cfg        Config
	gate       *gate.Gate
	logged     logonce.Lines
	readsQuery bool // an attribute comes from the query string

	sessions         sessions
	strangers        strangers
	strangersMemory  *semaphore.Weighted // for large frames
	authorizedMemory *semaphore.Weighted

	leaving  atomic.Bool     // Stop has been called
	stopping context.Context // ends when nothing more is to be read
	stop     context.CancelFunc
	killed   context.Context // ends when nothing more is to be answered
	kill     context.CancelFunc

	mu      sync.Mutex // held to add to running, and to stop
	running sync.WaitGroup
}

// New returns a Server. The error comes from [httpfront.NewIdentity].
func New(cfg Config) (*Server, error) {
	identity, err := gate.NewIdentity(gate.IdentityConfig(cfg.Identity).WithDefaults())
	if err != nil {
		return nil, err
	}
	cfg.Logger = logqueue.WrapUnflushed(cfg.Logger)
	if cfg.Ready == nil {
		cfg.Ready = func() error { return nil }
	}
	s := &Server{cfg: cfg, strangersMemory: semaphore.NewWeighted(strangersBytes), authorizedMemory: semaphore.NewWeighted(authorizedBytes)}
	s.readsQuery = identity.ReadsQuery()
	s.gate = gate.ForMiddleware(gate.Config{
		Checker: cfg.Checker, Identity: identity, Edge: true, Request: complete, Logger: cfg.Logger, MaxRetryWait: cfg.MaxRetryWait,
	})
	s.killed, s.kill = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.killed)
	return s, nil
}

// acceptPause is how long Serve waits when a connection cannot be accepted, as for want of file descriptors.
const acceptPause = 50 * time.Millisecond

// Serve accepts connections on l, which may be a TLS listener. It closes l, and returns nil after
// Stop.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	defer context.AfterFunc(s.stopping, func() { l.Close() })()
	for {
		c, err := l.Accept()
		switch {
		case err == nil:
			s.start(c)
		case s.stopping.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			_ = timing.Sleep(s.stopping, acceptPause) // the next Accept tells of a stop
		}
	}
}

func (s *Server) start(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping.Err() != nil {
		c.Close()
		return
	}
	accepted := newConn(s.stopping, s, c)
	s.strangers.add(accepted)
	s.running.Go(accepted.serve)
}

// ready returns why a connection is to end. Then it ends all others, too: HAProxy would send what one has not
// answered on the next, and lose it again.
func (s *Server) ready() error {
	if s.leaving.Load() {
		return errStopping
	}
	err := s.cfg.Ready()
	if err == nil {
		return nil
	}
	s.sessions.dismiss()
	return &ending{codeNormal, "the node is not ready: " + err.Error()}
}

// Stop answers the messages that were already read, tells HAProxy that the rest were not counted, and
// returns when all connections have ended. If ctx ends first, Stop closes the connections.
func (s *Server) Stop(ctx context.Context) {
	defer s.kill()
	defer context.AfterFunc(ctx, s.kill)()
	s.leaving.Store(true)
	s.sessions.drain(ctx) // with the listeners open, because a refused connection fails a health check
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
}

func (s *Server) logOnce(message string, err error) {
	if s.logged.IsNew(err.Error(), time.Now()) {
		s.cfg.Logger.Warn(message, "error", err)
	}
}
