package fastpath

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"time"
)

// A headStream is the connection as fasthttp sees it. It yields only the heads of requests, one at a time, and leaves
// them in the buffer, so that net/http can still get a request that fasthttp has read.
type headStream struct{ *conn }

const endOfHead = "\r\n\r\n"

func (h headStream) Read(p []byte) (int, error) {
	if h.exit == stay && h.headSize == 0 && !h.awaitRequest() {
		h.leave(drop)
	}
	if h.exit != stay {
		return 0, io.EOF
	}
	if _, err := h.in.Peek(h.headSize + 1); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			h.leave(drop)
		} else {
			h.leave(handOver) // the head is too long, or incomplete
		}
		return 0, io.EOF
	}
	head, _ := h.in.Peek(h.in.Buffered())
	searched := max(0, h.headSize-len(endOfHead)+1)
	if i := bytes.Index(head[searched:], []byte(endOfHead)); i >= 0 {
		head = head[:searched+i+len(endOfHead)]
	}
	n := copy(p, head[h.headSize:])
	h.headSize += n
	return n, nil
}

// awaitRequest waits for the first bytes of a request, and reports whether they have come.
func (c *conn) awaitRequest() bool {
	std := c.server.std
	if c.answered && !c.awaitNextRequest() {
		return false
	}
	c.began = time.Now()
	c.socket.readBy(c.began.Add(std.ReadHeaderTimeout), 0)
	_, err := c.in.Peek(1)
	if !c.answered {
		c.inspect(err)
	}
	return err == nil
}

// awaitNextRequest waits while the connection is idle.
func (c *conn) awaitNextRequest() bool {
	c.response.release()
	c.idle.Store(true)
	if c.server.closing.Load() {
		return false
	}
	timeout := c.server.std.IdleTimeout
	c.socket.readBy(time.Now().Add(timeout), slackOf(timeout))
	start, err := c.in.Peek(4)
	if err != nil {
		return false
	}
	if c.requests.request.Method == http.MethodPost {
		// Some old clients send a line break after a body. net/http skips up to four such bytes.
		_, _ = c.in.Discard(len(start) - len(bytes.TrimLeft(start, "\r\n")))
	}
	return true
}

// Write sends only the handler's responses. It refuses those that fasthttp makes itself, such as 100 and 400.
func (h headStream) Write(p []byte) (int, error) {
	if h.exit != stay || h.headSize > 0 {
		return 0, net.ErrClosed
	}
	return h.socket.Write(p)
}

func (h headStream) LocalAddr() net.Addr  { return h.socket.LocalAddr() }
func (h headStream) RemoteAddr() net.Addr { return h.socket.RemoteAddr() }

// The conn closes the socket and sets its deadlines.

func (headStream) Close() error                     { return nil }
func (headStream) SetDeadline(time.Time) error      { return nil }
func (headStream) SetReadDeadline(time.Time) error  { return nil }
func (headStream) SetWriteDeadline(time.Time) error { return nil }
