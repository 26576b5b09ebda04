package httpfront

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

// connection talks to a server like a gateway with faults.
type connection struct {
	net.Conn
	in *bufio.Reader
}

func connect(t *testing.T, h http.Handler) *connection {
	server := httptest.NewUnstartedServer(h)
	server.Config.ReadTimeout = 15 * time.Second
	server.Start()
	t.Cleanup(server.Close)
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &connection{conn, bufio.NewReader(conn)}
}

// ask sends a request, whose lines are separated by "; ", and returns the response. It must
// arrive long before the server's own timeout.
func (c *connection) ask(t *testing.T, head, body string) *http.Response {
	t.Helper()
	if _, err := io.WriteString(c, strings.ReplaceAll(head, "; ", "\r\n")+"\r\nHost: a\r\n\r\n"+body); err != nil {
		t.Fatal(err)
	}
	c.SetReadDeadline(time.Now().Add(10 * time.Second))
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		t.Fatalf("%s: %v", head, err)
	}
	io.Copy(io.Discard, resp.Body)
	return resp
}

// A gateway may pass on the client's Content-Length but not the body. The response does not
// wait for the body, and what follows on the connection is taken neither for a body nor for a
// request.
func TestAuthorizeWaitsForNoBody(t *testing.T) {
	t.Parallel()
	for _, announced := range []string{"Content-Length: 77", "Transfer-Encoding: chunked", "Content-Length: 1000000", "Content-Length: 77; Expect: 100-continue"} {
		for status, limit := range map[int]int64{200: 5, 429: 0} {
			checker := fronttest.Limited(t, limit)
			c := connect(t, NewAPI(config(checker)))
			if got := c.ask(t, "POST /v1/authorize HTTP/1.1; "+announced, ""); got.StatusCode != status || !got.Close {
				t.Errorf("%s: %d, closing: %v", announced, got.StatusCode, got.Close)
			}
			io.WriteString(c, strings.Repeat("GET /v1/authorize HTTP/1.1\r\nHost: a\r\n\r\n", 3))
			if rest, _ := io.ReadAll(c.in); len(rest) > 0 || len(checker.Asked) != 1 {
				t.Errorf("%s: then %q, %d checks", announced, rest, len(checker.Asked))
			}
		}
	}
}

// A client that announces no body keeps its connection.
func TestAuthorizeKeepsConnections(t *testing.T) {
	c := connect(t, NewAPI(config(fronttest.Limited(t, 1))))
	for i, want := range []int{200, 429, 429} {
		head := []string{"GET /v1/authorize HTTP/1.1", "POST /v1/authorize HTTP/1.1", "POST /v1/authorize HTTP/1.1; Content-Length: 0"}[i]
		if got := c.ask(t, head, ""); got.StatusCode != want || got.Close {
			t.Errorf("%s: %d, closing: %v", head, got.StatusCode, got.Close)
		}
	}
}

// A client whose upload is refused gets the response before it has sent everything. With a
// small body, it keeps its connection.
func TestRefusedUploads(t *testing.T) {
	t.Parallel()
	h := Middleware(config(fronttest.Limited(t, 0)))(http.NotFoundHandler())
	for _, test := range []struct {
		head, body string
		closes     bool
	}{
		{"POST / HTTP/1.1; Content-Length: 200000000", "begins", true},
		{"POST / HTTP/1.1; Content-Length: 5; Expect: 100-continue", "", true},
		{"POST / HTTP/1.1; Content-Length: 5", "whole", false},
		{"POST / HTTP/1.1; Transfer-Encoding: chunked", "5\r\nwhole\r\n0\r\n\r\n", false},
	} {
		c := connect(t, h)
		got := c.ask(t, test.head, test.body)
		if got.StatusCode != 429 || got.Close != test.closes {
			t.Errorf("%s: %d, closing: %v", test.head, got.StatusCode, got.Close)
		}
		if !test.closes && c.ask(t, test.head, test.body).StatusCode != 429 {
			t.Errorf("%s: the connection is lost", test.head)
		}
	}
}
