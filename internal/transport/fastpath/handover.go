package fastpath

import (
	"crypto/tls"
	"net"
	"time"
)

// handOver gives the connection to net/http, together with the bytes that have been read but not answered.
func (c *conn) handOver() {
	_ = c.socket.SetDeadline(time.Time{})
	unread, _ := c.in.Peek(c.in.Buffered())
	l := &singleListener{conn: rewind(c.socket.Conn, unread), addr: c.socket.LocalAddr()}
	_ = c.server.std.Serve(l) // it returns as soon as it has started to serve the connection
	if l.conn != nil {
		c.close() // the server is stopping
	}
}

// A singleListener accepts one connection.
type singleListener struct {
	conn net.Conn // nil once it has been accepted
	addr net.Addr
}

func (l *singleListener) Accept() (net.Conn, error) {
	conn := l.conn
	if conn == nil {
		return nil, net.ErrClosed
	}
	l.conn = nil
	return conn, nil
}

func (l *singleListener) Addr() net.Addr { return l.addr }
func (*singleListener) Close() error     { return nil }

// rewind returns c as if the bytes had not been read from it.
func rewind(c net.Conn, unread []byte) net.Conn {
	if len(unread) == 0 {
		return c // net/http serves HTTP/2 only on a *tls.Conn
	}
	rewound := &rewoundConn{Conn: c, unread: unread}
	if secured, ok := c.(*tls.Conn); ok {
		return rewoundTLSConn{rewound, secured}
	}
	return rewound
}

type rewoundConn struct {
	net.Conn
	unread []byte
}

func (c *rewoundConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// CloseWrite lets net/http end a connection without losing the last response.
func (c *rewoundConn) CloseWrite() error { return closeWrite(c.Conn) }

type rewoundTLSConn struct {
	*rewoundConn
	secured *tls.Conn
}

// ConnectionState lets net/http fill in Request.TLS.
func (c rewoundTLSConn) ConnectionState() tls.ConnectionState { return c.secured.ConnectionState() }
