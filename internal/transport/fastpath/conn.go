package fastpath

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

const (
	// maxHeadBytes limits the request line and the headers on the fast path. Longer ones go to net/http.
	maxHeadBytes = 8 << 10
	// maxDiscardBytes is the most that is read of a body that the handler has left unread. If more is left, the
	// connection is closed instead. The value is that of net/http.
	maxDiscardBytes = 256 << 10
	// lingerTime is how long a client may go on sending a body after the last response.
	lingerTime = time.Second
)

// An exit is the way in which a connection leaves the fast path.
type exit uint8

const (
	stay     exit = iota // it has not left, or fasthttp has ended it after a response
	drop                 // it is closed without another response
	handOver             // net/http gets it, beginning with the current request
)

// A conn is a connection on the fast path. Only its own goroutine uses it, except for close and closeIfIdle.
type conn struct {
	server *Server
	socket timedConn
	in     *bufio.Reader // reads socket
	ctx    connContext

	// idle is set while the connection waits for a head. Whoever clears it decides whether the connection is closed
	// or serves the request.
	idle atomic.Bool
	exit exit

	answered bool      // the connection has had a request
	began    time.Time // when the current request began to arrive
	headSize int       // how many of the bytes in the buffer fasthttp has read
	requests requestBuilder
	body     body
	response response
}

func newConn(s *Server, accepted net.Conn, hungUp func() bool) *conn {
	c := &conn{server: s, socket: timedConn{Conn: accepted, writeTimeout: s.std.WriteTimeout}}
	c.in = s.readers.Get().(*bufio.Reader)
	c.in.Reset(&c.socket)
	c.body.in = c.in
	c.ctx.init(context.WithValue(context.Background(), http.LocalAddrContextKey, accepted.LocalAddr()), &s.hangups, hungUp)
	c.idle.Store(true)
	return c
}

// serve returns when the connection has been closed or handed over.
func (c *conn) serve() {
	c.serveFast()
	c.ctx.cancel()
	if c.exit == handOver && c.idle.Swap(false) {
		c.handOver()
		return
	}
	if c.exit == stay && c.body.left > 0 {
		c.linger()
	}
	c.close()
	c.in.Reset(nil)
	c.server.readers.Put(c.in)
}

func (c *conn) serveFast() {
	defer c.recoverPanic()
	state, ok := c.handshake()
	if !ok {
		c.leave(handOver) // net/http serves HTTP/2, and reports a failed handshake
		return
	}
	template := http.Request{RemoteAddr: c.socket.RemoteAddr().String(), TLS: state}
	c.requests.template = template.WithContext(&c.ctx)
	_ = c.server.fast.ServeConn(headStream{c})
	if c.headSize > 0 {
		c.leave(handOver) // fasthttp has not passed the request on
	}
}

// handshake completes the handshake of a TLS connection, and reports whether the client speaks HTTP/1.
func (c *conn) handshake() (*tls.ConnectionState, bool) {
	secured, ok := c.socket.Conn.(*tls.Conn)
	if !ok {
		return nil, true
	}
	_ = secured.SetDeadline(time.Now().Add(c.server.std.ReadHeaderTimeout))
	err := secured.HandshakeContext(c.ctx.Context)
	_ = secured.SetDeadline(time.Time{})
	if err != nil {
		c.inspect(err)
	}
	state := secured.ConnectionState()
	return &state, err == nil && state.NegotiatedProtocol != "h2"
}

// inspect shows Server.Inspect how the connection has begun.
func (c *conn) inspect(err error) {
	if c.server.Inspect != nil {
		first, _ := c.in.Peek(c.in.Buffered())
		c.server.Inspect(c.socket.Conn, first, err)
	}
}

// serveRequest answers the request whose head fasthttp has just parsed, or leaves the fast path.
func (c *conn) serveRequest(ctx *fasthttp.RequestCtx) {
	defer c.recoverPanic()
	head, _ := c.in.Peek(c.headSize)
	r, ok := c.requests.build(string(head), &ctx.Request.Header)
	if !ok {
		c.leave(handOver)
		return
	}
	if !c.idle.Swap(false) {
		c.leave(drop)
		return
	}
	if !c.answered {
		c.answered = true
		c.server.report(c.socket.Conn, http.StateActive)
	}
	_, _ = c.in.Discard(c.headSize) // the bytes are in the buffer
	c.headSize = 0
	c.socket.readBy(c.began.Add(c.server.std.ReadTimeout), 0)
	r.Body = c.body.reset(r.ContentLength)

	c.response.reset(&ctx.Response)
	c.ctx.beginRequest()
	c.server.std.Handler.ServeHTTP(&c.response, r)
	c.ctx.endRequest()
	c.response.finish()
	if r.ProtoMinor == 0 {
		ctx.Response.Header.SetProtocol(ctx.Request.Header.Protocol())
	}

	last := r.Close || ctx.Response.ConnectionClose() || c.server.closing.Load()
	if last || !c.body.discard() {
		ctx.SetConnectionClose()
	}
}

func (c *conn) recoverPanic() {
	if value := recover(); value != nil {
		c.server.logPanic(c.socket.Conn, value)
		c.leave(drop)
	}
}

// leave ends fasthttp's use of the connection. Only the first call counts.
func (c *conn) leave(how exit) {
	if c.exit == stay {
		c.exit = how
	}
}

// linger waits for the client to stop sending. Closing a socket with unread bytes resets the connection, and the
// client could then lose the response.
func (c *conn) linger() {
	_ = closeWrite(c.socket.Conn)
	c.socket.readBy(time.Now().Add(lingerTime), 0)
	if _, err := io.CopyN(io.Discard, c.in, maxDiscardBytes); err == nil {
		time.Sleep(time.Until(c.socket.readDeadline)) //nolint:forbidigo // nothing shows when the client has read the response
	}
}

func (c *conn) closeIfIdle() {
	if c.idle.Swap(false) {
		c.close()
	}
}

func (c *conn) close() {
	c.ctx.cancel()
	c.socket.Close()
}

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
