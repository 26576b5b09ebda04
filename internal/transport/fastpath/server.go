// Package fastpath serves ordinary HTTP/1 requests with fasthttp, which needs far less CPU time than net/http. At the
// first request that is unusual in any way, it hands the connection over to net/http. Both call the same http.Handler.
//
// The handler gets less than net/http offers. Responses are buffered, so it cannot flush, hijack or send trailers or
// informational responses. The request and its headers are reused after the handler returns, and the request's context
// ends only with the connection.
//
// See docs/internals/http.md for the design.
package fastpath

import (
	"bufio"
	"context"
	"io"
	"log"
	"maps"
	"math"
	"net"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"github.com/ringlimit/ringlimit/internal/overload/admission"
)

// A Server is a fast path in front of an http.Server.
type Server struct {
	// Inspect, if set before Serve, is called once for each connection, with its first bytes or with the error that came
	// instead, such as a failed TLS handshake. It may answer the caller and close the connection.
	Inspect func(c net.Conn, first []byte, err error)

	std     *http.Server
	fast    *fasthttp.Server
	pacer   pacer
	hangups hangupWatcher
	readers sync.Pool   // of *bufio.Reader; some gateways open a connection for each request
	closing atomic.Bool // written with mu held

	mu      sync.Mutex
	conns   map[*conn]struct{}
	drained chan struct{} // closed when closing is set and conns is empty
}

// New returns a fast path in front of std. It uses std's Handler, ErrorLog and four timeouts, which must all be set. If
// std has a ConnState function, a connection on the fast path reports StateNew, StateActive at its first request, and
// StateClosed. For that function, a connection that has been handed over is a new one.
func New(std *http.Server) *Server {
	s := &Server{std: std, conns: make(map[*conn]struct{}), drained: make(chan struct{})}
	s.pacer = pacer{start: s.start, discard: s.discard, load: admission.NewScheduler().Load, yield: runtime.Gosched}
	s.readers.New = func() any { return bufio.NewReaderSize(nil, maxHeadBytes) }
	s.fast = &fasthttp.Server{
		Handler:                       func(ctx *fasthttp.RequestCtx) { ctx.Conn().(headStream).serveRequest(ctx) },
		HeaderReceived:                ignoreBody,
		Logger:                        log.New(io.Discard, "", 0),
		Concurrency:                   math.MaxInt32,
		ReadBufferSize:                maxHeadBytes,
		DisableHeaderNamesNormalizing: true,
		ReduceMemoryUsage:             true, // a request that waits for its turn needs no buffers
		NoDefaultServerHeader:         true,
		NoDefaultContentType:          true,
	}
	return s
}

// ignoreBody keeps fasthttp from reading a body. It would read all of it before the handler could refuse the request.
func ignoreBody(h *fasthttp.RequestHeader) fasthttp.RequestConfig {
	if h.ContentLength() > 0 || h.ContentLength() == chunked {
		h.SetContentLength(0)
	}
	return fasthttp.RequestConfig{}
}

// chunked is the content length that fasthttp reports for a chunked body.
const chunked = -1

// Serve is like [http.Server.Serve].
func (s *Server) Serve(l net.Listener) error { return s.std.Serve(divertingListener{l, s}) }

// divertingListener gives net/http only the errors of a listener, and the connections that cannot take the fast path.
type divertingListener struct {
	net.Listener
	server *Server
}

func (l divertingListener) Accept() (net.Conn, error) {
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		hungUp := hangupProbe(accepted)
		if hungUp == nil {
			return accepted, nil
		}
		l.server.accept(accepted, hungUp)
	}
}

// accept reports a new connection at once, so that it gets the same time as the others when the server drains.
func (s *Server) accept(accepted net.Conn, hungUp func() bool) {
	s.report(accepted, http.StateNew)
	s.pacer.add(accepted, hungUp)
}

// discard closes a connection that has not started.
func (s *Server) discard(accepted net.Conn) {
	accepted.Close()
	s.report(accepted, http.StateClosed)
}

// start serves a connection in a new goroutine.
func (s *Server) start(accepted net.Conn, hungUp func() bool) {
	c := newConn(s, accepted, hungUp)
	if !s.add(c) {
		s.discard(accepted)
		return
	}
	go func() {
		defer s.remove(c)
		defer s.report(accepted, http.StateClosed)
		c.serve()
	}()
}

func (s *Server) add(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing.Load() {
		return false
	}
	s.conns[c] = struct{}{}
	return true
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	if s.closing.Load() && len(s.conns) == 0 {
		close(s.drained)
	}
}

func (s *Server) report(c net.Conn, state http.ConnState) {
	if s.std.ConnState != nil {
		s.std.ConnState(c, state)
	}
}

func (s *Server) logPanic(c net.Conn, value any) {
	if value != http.ErrAbortHandler {
		s.std.ErrorLog.Printf("http: panic serving %v: %v\n%s", c.RemoteAddr(), value, debug.Stack())
	}
}

// Shutdown is like [http.Server.Shutdown], for the connections of both paths.
func (s *Server) Shutdown(ctx context.Context) error {
	for _, c := range s.beginClosing() {
		c.closeIfIdle()
	}
	if err := s.std.Shutdown(ctx); err != nil {
		return err
	}
	select {
	case <-s.drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close is like [http.Server.Close], for the connections of both paths.
func (s *Server) Close() error {
	for _, c := range s.beginClosing() {
		c.close()
	}
	return s.std.Close()
}

// beginClosing makes the server refuse new connections, and returns those on the fast path.
func (s *Server) beginClosing() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closing.Swap(true) && len(s.conns) == 0 {
		close(s.drained)
	}
	return slices.Collect(maps.Keys(s.conns))
}
