package fastpath

import (
	"bufio"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/ringlimit/ringlimit/internal/testkit/leakcheck"
)

func TestMain(m *testing.M) {
	new(fasthttp.ResponseHeader).Header() // starts fasthttp's goroutine for the date, which must not be in a bubble
	os.Exit(leakcheck.Run(m))
}

const (
	headerTimeout = 5 * time.Second
	readTimeout   = 15 * time.Second
	writeTimeout  = 30 * time.Second
	idleTimeout   = 2 * time.Minute
)

func standardServer(h http.HandlerFunc) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(io.Discard, "", 0),
	}
}

// pathOf names the path that serves a request.
func pathOf(w http.ResponseWriter) string {
	if _, ok := w.(*response); ok {
		return "fast"
	}
	return "standard"
}

func neverHangsUp() bool { return false }

// A client sends text and reads responses.
type client struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func newClient(t *testing.T, c net.Conn) *client {
	t.Cleanup(func() { c.Close() })
	return &client{Conn: c, t: t, in: bufio.NewReader(c)}
}

// connect returns a client that is connected to s in memory.
func connect(t *testing.T, s *Server) *client {
	near, far := net.Pipe()
	s.accept(far, neverHangsUp)
	return newClient(t, near)
}

func (c *client) send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatal(err)
	}
}

// receive returns the next response and its body.
func (c *client) receive() (*http.Response, string) {
	c.t.Helper()
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp, string(body)
}

// ask sends a request, and returns the body of the response.
func (c *client) ask(request string) string {
	c.t.Helper()
	c.send(request)
	_, body := c.receive()
	return body
}

// awaitEnd returns what arrives until the server closes the connection, and how long that takes.
func (c *client) awaitEnd() (string, time.Duration) {
	began := time.Now()
	rest, _ := io.ReadAll(c.in)
	return string(rest), time.Since(began)
}

const (
	get         = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
	postChunked = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"
)
