package main

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"time"
)

// callTimeout is how long a caller waits for an answer. It is the default of the Go client.
const callTimeout = time.Second

// A conn is one caller's connection to a server. It opens on first use, and again after an error.
//
// The callers share the machine with the servers. A full HTTP or Redis client would use more CPU time
// than the server that it calls, and leave the server fewer requests to handle at once.
type conn struct {
	address string
	socket  net.Conn
	in      *bufio.Reader
	body    bytes.Buffer
}

// newConn returns a connection that closes when the side stops.
func (s *side) newConn(address string) *conn {
	c := &conn{address: address}
	s.cleanups = append(s.cleanups, c.close)
	return c
}

// exchange writes a request in one system call, and then calls read for the answer.
func (c *conn) exchange(request []byte, read func() error) (err error) {
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if c.socket == nil {
		if c.socket, err = net.DialTimeout("tcp", c.address, callTimeout); err != nil {
			return err
		}
		c.in = bufio.NewReader(c.socket)
	}
	if err := c.socket.SetDeadline(time.Now().Add(callTimeout)); err != nil {
		return err
	}
	if _, err := c.socket.Write(request); err != nil {
		return err
	}
	return read()
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}

// A response is an HTTP response. Its body is valid until the connection's next request.
type response struct {
	status int
	body   []byte
}

func (r response) has(text string) bool { return bytes.Contains(r.body, []byte(text)) }

// roundTrip sends an HTTP/1.1 request.
func (c *conn) roundTrip(request []byte) (r response, err error) {
	err = c.exchange(request, func() error {
		resp, err := http.ReadResponse(c.in, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		c.body.Reset()
		if _, err := io.Copy(&c.body, resp.Body); err != nil {
			return err
		}
		if resp.Close {
			c.close()
		}
		r = response{resp.StatusCode, c.body.Bytes()}
		return nil
	})
	return r, err
}
