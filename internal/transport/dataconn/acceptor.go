package dataconn

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/socket"
)

// greeting is how a data connection begins; the ticket follows. Its first byte tells it from
// gRPC, which begins with "PRI". The server answers with the same, once the stream has its
// data connection.
const greeting = "\x00ringlimit lane 1\n"

func greetingOf(t ticket) []byte { return append([]byte(greeting), t[:]...) }

// AcceptorConfig is what an Acceptor needs.
type AcceptorConfig struct {
	Bounds Bounds
	TLS    *tls.Config // nil: none
	// Lifetime is after how long a connection with TLS is closed. 0: never.
	Lifetime time.Duration
	// HandshakeTimeout is how long a caller that has begun a TLS handshake may take to finish it, unless
	// Stopping ends first. If it is 0, the deadline of gRPC applies.
	HandshakeTimeout time.Duration
	Stopping         context.Context // required with HandshakeTimeout
	// Refused hears of each connection that TLS has refused: gRPC tells nobody. Nil: it is not told.
	Refused func(from net.Addr, err error)
	// Inspect, if not nil, gets the first bytes of each connection, or the error of its TLS handshake. It may answer
	// the caller and close the connection.
	Inspect func(c net.Conn, first []byte, err error)
}

// Acceptor takes data connections to the streams that wait for them. It is the credentials of
// a gRPC server, since it has to see how a connection begins.
type Acceptor struct {
	credentials.TransportCredentials
	AcceptorConfig

	mu      *sync.Mutex
	waiting map[ticket]chan<- net.Conn
}

// NewAcceptor makes the credentials of one server, which also needs Codec.
func NewAcceptor(cfg AcceptorConfig) *Acceptor {
	return &Acceptor{insecure.NewCredentials(), cfg, new(sync.Mutex), map[ticket]chan<- net.Conn{}}
}

// Clone implements credentials.TransportCredentials: the clone has the same streams.
func (a *Acceptor) Clone() credentials.TransportCredentials { return a }

// ErrBeside ends a stream on which a message came beside its data connection.
var ErrBeside = status.Error(codes.InvalidArgument, "a message arrived outside its data connection")

// Serve sends the header of a stream and has serve use its messages, which come on a data
// connection if the caller wants one. It returns what serve found wrong with them, or else how
// the stream has ended: io.EOF if in order.
func (a *Acceptor) Serve(stream grpc.ServerStream, header metadata.MD, serve func(Messages) error) error {
	t, asked := a.ticketOf(stream.Context())
	if !asked {
		if err := stream.SendHeader(header); err != nil {
			return err
		}
		return serve(&overGRPC{grpcStream: stream})
	}
	e := a.expect(t) // before the caller can connect
	defer e.forget()
	offer(header)
	if err := stream.SendHeader(header); err != nil {
		return err
	}
	return e.serve(stream, serve)
}

// expected is the data connection of one stream, which may be on its way.
type expected struct {
	acceptor *Acceptor
	ticket   ticket
	conn     chan net.Conn // one comes at most
}

func (a *Acceptor) expect(t ticket) *expected {
	e := &expected{acceptor: a, ticket: t, conn: make(chan net.Conn, 1)}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting[t] = e.conn
	return e
}

// forget ends what expect began, with a connection that nobody has taken.
func (e *expected) forget() {
	e.acceptor.mu.Lock()
	delete(e.acceptor.waiting, e.ticket)
	e.acceptor.mu.Unlock()
	select {
	case c := <-e.conn:
		_ = c.Close() // nobody waits for its bytes
	default:
	}
}

// serve uses the data connection while the stream stands. The caller ends the stream when the
// connection breaks.
func (e *expected) serve(stream grpcStream, serve func(Messages) error) error {
	ctx, over := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- e.connected(ctx, serve) }()
	end := wait(stream)
	over()
	if err := <-served; err != nil && !errors.Is(err, ErrClosed) {
		return err
	}
	return end
}

// wait returns how a stream has ended that has a data connection.
func wait(stream grpcStream) error {
	if err := stream.RecvMsg(new(Message)); err != nil {
		return err
	}
	return ErrBeside
}

// connected tells the caller that its data connection has come, and uses it until it breaks or
// ctx ends.
func (e *expected) connected(ctx context.Context, serve func(Messages) error) error {
	var conn net.Conn
	select {
	case conn = <-e.conn:
	case <-ctx.Done():
		return nil
	}
	c := newConn(conn, e.acceptor.Bounds)
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if _, err := io.WriteString(conn, greeting); err != nil {
		return closed(err)
	}
	return serve(c)
}

func (a *Acceptor) give(t ticket, c net.Conn) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	to, ok := a.waiting[t]
	delete(a.waiting, t)
	if ok {
		to <- c // it has room for one
	}
	return ok
}

var errNoStream = errors.New("a data connection presented a ticket that matches no waiting stream")

// ServerHandshake implements credentials.TransportCredentials. gRPC has set a deadline on the
// connection, which it takes back, also from a data connection, and closes it after an error.
func (a *Acceptor) ServerHandshake(tcp net.Conn) (net.Conn, credentials.AuthInfo, error) {
	var first [len(greeting)]byte
	c, info, err := a.begin(tcp, first[:])
	if err != nil {
		return nil, nil, err
	}
	a.inspect(c, first[:], nil)
	if string(first[:]) != greeting {
		return socket.Unread(c, first[:]), info, nil
	}
	var t ticket
	if _, err := io.ReadFull(c, t[:]); err != nil {
		return nil, nil, err
	}
	if err := errors.Join(prepare(tcp, a.Bounds), tcp.SetDeadline(time.Time{})); err != nil {
		return nil, nil, err
	}
	if !a.give(t, c) {
		return nil, nil, errNoStream
	}
	return nil, nil, credentials.ErrConnDispatched
}

// beginsTLS is the first byte of TLS (RFC 8446, 5.1). gRPC begins with a P, and a data connection
// with a zero.
const beginsTLS = 22

var errPlain = errors.New("received plain text, but TLS is required")

// begin reads the first bytes that the caller says, which are within TLS if there is any.
func (a *Acceptor) begin(tcp net.Conn, first []byte) (net.Conn, credentials.AuthInfo, error) {
	if _, err := io.ReadFull(tcp, first); err != nil {
		return nil, nil, err
	}
	if a.TLS == nil {
		return a.TransportCredentials.ServerHandshake(socket.New(tcp))
	}
	if first[0] != beginsTLS {
		a.inspect(tcp, nil, tls.RecordHeaderError{Msg: errPlain.Error(), RecordHeader: [5]byte(first), Conn: tcp})
		return nil, nil, a.refuse(tcp, errPlain)
	}
	if a.HandshakeTimeout > 0 {
		_ = tcp.SetDeadline(time.Now().Add(a.HandshakeTimeout)) // if this fails, so does the handshake
		defer context.AfterFunc(a.Stopping, func() { _ = tcp.SetDeadline(time.Now()) })()
	}
	c, err := socket.Server(context.Background(), socket.Unread(tcp, bytes.Clone(first)), a.TLS)
	if err != nil {
		a.inspect(tcp, nil, err)
		return nil, nil, a.refuse(tcp, err)
	}
	if a.Lifetime > 0 {
		socket.CloseAfter(c, a.Lifetime)
	}
	_, err = io.ReadFull(c, first)
	return c, socket.Info(c), err
}

func (a *Acceptor) inspect(c net.Conn, first []byte, err error) {
	if a.Inspect != nil {
		a.Inspect(c, first, err)
	}
}

func (a *Acceptor) refuse(tcp net.Conn, err error) error {
	if a.Refused != nil {
		a.Refused(tcp.RemoteAddr(), err)
	}
	return err
}
