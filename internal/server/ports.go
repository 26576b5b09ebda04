package server

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/spoefront"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/fastpath"
	"github.com/ringlimit/ringlimit/internal/transport/listen"
)

// Limits on what a client may occupy. The size of bodies is limited elsewhere.
const (
	headerTimeout  = 5 * time.Second
	readTimeout    = 15 * time.Second
	writeTimeout   = 30 * time.Second // /v1/authorize extends it by the time that it waits
	profileTimeout = 6 * time.Minute  // for the admin API: a CPU profile takes up to five minutes
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 256 << 10 // a gateway passes on its client's headers, and adds the URI, which it may escape
)

// Listeners are the ports of a server for clients and operators.
type Listeners struct {
	HTTP, GRPC, Admin net.Listener
	SPOE              net.Listener // may be nil
}

// openListeners opens all listeners, or none. It runs before the node joins, so that the
// cluster does not get a member that leaves at once because a port is in use.
func openListeners(s *settings.Settings, open func(network, address string) (net.Listener, error)) (*Listeners, error) {
	l := new(Listeners)
	for _, port := range []struct {
		setting, address string
		listener         *net.Listener
	}{{"http", s.HTTP, &l.HTTP}, {"grpc", s.GRPC, &l.GRPC}, {"spoe", s.SPOE, &l.SPOE}, {"admin", s.Admin, &l.Admin}} {
		if port.address == "" {
			continue
		}
		opened, err := open("tcp", port.address)
		if err != nil {
			l.close()
			return nil, s.LocateListenError(port.setting, err)
		}
		*port.listener = opened
	}
	return l, nil
}

func (l *Listeners) close() {
	for _, opened := range []net.Listener{l.HTTP, l.GRPC, l.SPOE, l.Admin} {
		if opened != nil {
			opened.Close()
		}
	}
}

// A service answers requests on one listener.
type service interface {
	serve() error             // returns nil after stop
	stop(ctx context.Context) // waits for requests until ctx ends
}

// httpServer is an *http.Server or a *fastpath.Server.
type httpServer interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
	Close() error
}

type httpService struct {
	httpServer
	l           net.Listener
	connections *openConnections
}

func newHTTPService(port HTTPPort, log *slog.Logger) httpService {
	open := new(openConnections)
	std := &http.Server{
		ConnState:         open.track,
		Handler:           port.Handler,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	if port.Profiles {
		std.WriteTimeout = profileTimeout
	}
	s := httpService{httpServer: std, l: listen.LogErrors(port.Listener, log), connections: open}
	if port.FastPath {
		fast := fastpath.New(std)
		fast.Inspect = port.inspect
		s.httpServer = fast
	}
	return s
}

func (s httpService) serve() error {
	if err := s.Serve(s.l); !s.connections.closing.Load() {
		return err
	}
	return nil
}

// stop first gives connections some time to end by themselves, after the response to their last
// request (see CloseWhenDraining): Shutdown drops requests that it has read only in part.
func (s httpService) stop(ctx context.Context) {
	s.connections.closing.Store(true)
	s.l.Close()
	s.connections.waitClosed(ctx)
	s.connections.closeUnused()
	if s.Shutdown(ctx) != nil {
		_ = s.Close() // closes what Shutdown could not close in time
	}
}

// openConnections tracks the open connections of an HTTP server.
type openConnections struct {
	count   atomic.Int64
	closing atomic.Bool // the server accepts no new connections
	unused  sync.Map    // the connections (net.Conn) without any request so far
}

func (c *openConnections) track(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		c.count.Add(1)
		c.unused.Store(conn, nil)
		return
	case http.StateClosed, http.StateHijacked:
		c.count.Add(-1)
	}
	c.unused.Delete(conn)
}

// closeUnused closes connections without any request, which browsers open in advance. Shutdown
// would wait five seconds for their first request.
func (c *openConnections) closeUnused() {
	c.unused.Range(func(conn, _ any) bool {
		_ = conn.(net.Conn).Close()
		return true
	})
}

// lastRequestsTime is how long a server that stops waits for requests on open connections,
// because some may be on their way.
const lastRequestsTime = 500 * time.Millisecond

// waitClosed waits until all connections have ended, but no longer than lastRequestsTime.
func (c *openConnections) waitClosed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastRequestsTime)
	defer cancel()
	for c.count.Load() > 0 {
		if timing.Sleep(ctx, 5*time.Millisecond) != nil {
			return
		}
	}
}

// frontService is the gRPC server or the agent for HAProxy, with its listener.
type frontService struct {
	server interface {
		Serve(net.Listener) error
		Stop(context.Context)
	}
	l net.Listener
}

func (s frontService) serve() error             { return s.server.Serve(s.l) }
func (s frontService) stop(ctx context.Context) { s.server.Stop(ctx) }

func (s *Server) newSPOE() frontService {
	store := s.inputs.Credentials
	agent, _ := spoefront.New(spoefront.Config{ // the identity is valid
		Checker: s.node, Identity: s.settings.Identity, Access: store.Gate, Ready: s.node.ready, Logger: s.log,
		MaxRetryWait: s.settings.MaxRetryWait, Inspect: s.mistakes.inspect(speaksSPOE),
	})
	return frontService{agent, listen.LogErrors(store.Secure(s.listeners.SPOE), s.log)}
}

// delayedService begins to serve when the node has started, or when the service is stopped.
type delayedService struct {
	service
	started     <-chan struct{}
	markStarted func()
}

func (s delayedService) serve() error {
	<-s.started
	return s.service.serve()
}

func (s delayedService) stop(ctx context.Context) {
	s.markStarted()
	s.service.stop(ctx)
}
