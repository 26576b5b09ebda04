package socket

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"syscall"
)

func secure(ctx context.Context, c net.Conn, cfg *tls.Config, as func(net.Conn, *tls.Config) *tls.Conn) (Conn, error) {
	var begin []byte
	if u, ok := c.(*unread); ok {
		c, begin = u.Conn, u.begin
	}
	q, ok := New(c).(*quick)
	if !ok || len(begin) > recordHead+longestRecord {
		conn, t := overOther(Unread(c, begin), cfg, as)
		return conn, t.HandshakeContext(ctx)
	}
	r := &records{quick: q, buf: make([]byte, max(firstBuffer, len(begin)))}
	r.to = copy(r.buf, begin)
	s := &quickSecured{secured{Conn: as(r, cfg), below: q}, r}
	return s, s.HandshakeContext(ctx)
}

// quickSecured is TLS over a quick connection.
type quickSecured struct {
	secured
	records *records
}

// Receive implements Conn. As with a quick connection nobody reads in order to learn that there is
// nothing more: TLS reads within the wait for the connection.
func (s *quickSecured) Receive(space func() []byte, took func(n int) error) error {
	return s.records.await(func(fd uintptr) (done bool, end error) {
		s.records.fd, s.records.drained = fd, false
		done, end = s.drain(space, took)
		s.records.fd = 0
		return done, end
	})
}

func (s *quickSecured) neverWait() *Backlog { return s.records.neverWait() }

// drain reads what is there. It is done when the connection is, or took has enough.
func (s *quickSecured) drain(space func() []byte, took func(n int) error) (done bool, end error) {
	for {
		room := space()
		n, err := s.Conn.Read(room)
		if n > 0 {
			if err := took(n); err != nil {
				return true, err
			}
		}
		switch {
		case errors.Is(err, errNothingMore):
			return false, nil
		case err != nil:
			return true, err
		case n < len(room) && s.records.over():
			return false, nil
		}
	}
}

// The bytes of a record (RFC 8446, 5.1 and 5.2).
const (
	recordHead    = 5 // of which the last two are the length of the rest
	longestRecord = 16<<10 + 256
)

// A node has four connections for each peer, and most of them carry only small records. So the buffer of a connection
// starts small, and doubles whenever a read fills it.
const (
	firstBuffer   = 2 << 10
	largestBuffer = 2 * longestRecord
)

// records is what TLS reads from and writes to. It gives TLS no byte of a record before the one
// before was read whole, and so knows when TLS has nothing left.
type records struct {
	*quick
	fd       uintptr // 0: Read may wait, as any connection's; else it reads what is there
	drained  bool    // there was nothing more to read
	buf      []byte
	from, to int // what of buf TLS has not read
	left     int // bytes of the record that TLS is reading
}

// errNothingMore tells TLS that the rest of a record has not come. TLS keeps what has, since the
// error is a temporary one, as after a read deadline.
var errNothingMore net.Error = nothingMore{}

type nothingMore struct{}

func (nothingMore) Error() string   { return "nothing more has come yet" }
func (nothingMore) Timeout() bool   { return true }
func (nothingMore) Temporary() bool { return true }

// Read implements net.Conn.
func (r *records) Read(p []byte) (int, error) {
	for r.from == r.to || r.left == 0 && r.to-r.from < recordHead {
		if err := r.more(); err != nil {
			return 0, err
		}
	}
	if r.left == 0 {
		r.left = recordHead + int(binary.BigEndian.Uint16(r.buf[r.from+recordHead-2:]))
	}
	n := copy(p, r.buf[r.from:min(r.to, r.from+r.left)])
	r.from, r.left = r.from+n, r.left-n
	return n, nil
}

// over says that TLS has read all that has come, and that it ended with a record.
func (r *records) over() bool { return r.drained && r.from == r.to && r.left == 0 }

func (r *records) more() error {
	unread := r.buf[r.from:r.to]
	if r.to == len(r.buf) && len(r.buf) < largestBuffer {
		r.buf = make([]byte, min(2*len(r.buf), largestBuffer))
	}
	r.from, r.to = 0, copy(r.buf, unread)
	room := r.buf[r.to:]
	if r.fd == 0 {
		n, err := r.quick.Read(room)
		r.to += n
		return err
	}
	for !r.drained {
		switch n, errno := read(r.fd, room); {
		case errno == syscall.EINTR:
		case errno == syscall.EAGAIN:
			r.drained = true
		case errno != 0:
			return r.failure("read", errno)
		case n == 0:
			return io.EOF
		default:
			r.received = true
			r.drained = n < len(room)
			r.to += n
			return nil
		}
	}
	return errNothingMore
}
