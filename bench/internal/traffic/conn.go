package traffic

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// CallTimeout is how long a caller waits for an answer. It is the default of the Go client.
const CallTimeout = time.Second

// A Conn is one caller's connection to a server. It opens on first use, and again after an error.
//
// The callers share the machine with the servers. A full HTTP or Redis client would use more CPU time
// than the server that it calls, and leave the server fewer requests to handle at once.
type Conn struct {
	Address string

	socket net.Conn
	In     *bufio.Reader
	body   bytes.Buffer
}

// Exchange writes a request in one system call, and then calls read for the answer.
func (c *Conn) Exchange(request []byte, read func() error) (err error) {
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	if c.socket == nil {
		if c.socket, err = net.DialTimeout("tcp", c.Address, CallTimeout); err != nil {
			return err
		}
		c.In = bufio.NewReader(c.socket)
	}
	if err := c.socket.SetDeadline(time.Now().Add(CallTimeout)); err != nil {
		return err
	}
	if _, err := c.socket.Write(request); err != nil {
		return err
	}
	return read()
}

func (c *Conn) Close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}

// A Response is an HTTP response. Its body is valid until the connection's next request.
type Response struct {
	Status int
	Body   []byte
}

func (r Response) Has(text string) bool { return bytes.Contains(r.Body, []byte(text)) }

// OutcomeByStatus cannot tell whether an owner or on_failure allowed the request. The nodes' metrics can.
func (r Response) OutcomeByStatus() (Outcome, error) {
	switch r.Status {
	case http.StatusOK:
		return Allowed, nil
	case http.StatusTooManyRequests:
		return Denied, nil
	}
	return 0, fmt.Errorf("unexpected answer with status %d: %.200s", r.Status, r.Body)
}

// RoundTrip sends an HTTP/1.1 request.
func (c *Conn) RoundTrip(request []byte) (r Response, err error) {
	err = c.Exchange(request, func() error {
		resp, err := http.ReadResponse(c.In, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		c.body.Reset()
		if _, err := io.Copy(&c.body, resp.Body); err != nil {
			return err
		}
		if resp.Close {
			c.Close()
		}
		r = Response{resp.StatusCode, c.body.Bytes()}
		return nil
	})
	return r, err
}
