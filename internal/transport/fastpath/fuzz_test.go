package fastpath

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// ordinary has requests as real callers send them. They must stay on the fast path.
var ordinary = map[string]string{
	"Go":              "POST /v1/check HTTP/1.1\r\nHost: 127.0.0.1:7700\r\nUser-Agent: Go-http-client/1.1\r\nContent-Length: 11\r\nContent-Type: application/json\r\nAccept-Encoding: gzip\r\n\r\n{\"key\":\"a\"}",
	"curl":            "POST /v1/checks HTTP/1.1\r\nHost: [::1]:7700\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
	"fetch":           "POST /v1/check HTTP/1.1\r\nhost: x\r\nconnection: keep-alive\r\ncontent-type: application/json\r\naccept-language: *\r\ncontent-length: 2\r\n\r\n{}",
	"Java":            "POST /v1/check HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings\r\nContent-Length: 2\r\nHost: x\r\nHTTP2-Settings: AAEAAEAA\r\nUpgrade: h2c\r\n\r\n{}",
	"SDK":             "POST /v1/settle HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer t\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
	"SDK probe":       "GET /readyz?serving=joined HTTP/1.1\r\nHost: x\r\n\r\n",
	"nginx":           "HEAD /v1/authorize?deny_status=429 HTTP/1.1\r\nX-Forwarded-For: 10.0.0.1\r\nX-Original-URI: /a?b\r\nHost: ringlimit\r\nCookie: a=1\r\nCookie: b=2\r\nPragma: no-cache\r\n\r\n",
	"nginx defaults":  "GET /v1/authorize HTTP/1.0\r\nHost: ringlimit\r\nConnection: close\r\n\r\n",
	"Envoy":           "DELETE /v1/authorize/a%2Fb//../c?d=e HTTP/1.1\r\nhost: x\r\ncontent-length: 0\r\nx-api-key: k\r\nx-envoy-internal: true\r\n\r\n",
	"Traefik":         "GET /v1/authorize?deny_status=429 HTTP/1.1\r\nHost: x\r\nX-Tier: \r\nX-Forwarded-Uri: /\xc3\xa9\r\nTe: trailers\r\n\r\n",
	"Apache":          "GET /v1/authorize HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
	"ab":              "GET /livez HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n",
	"HAProxy's check": "GET /readyz HTTP/1.0\r\n\r\n",
	"large batch":     "POST /v1/checks HTTP/1.1\r\nHost: x\r\nContent-Length: 20000\r\n\r\n" + strings.Repeat("x", 20000),
	"unread body":     "POST /unread HTTP/1.1\r\nHost: x\r\nContent-Length: 27\r\n\r\n" + get,
	"missing body":    "POST /unread/close HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n",
	"huge body":       "POST /unread HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000000\r\n\r\n",
	"line after body": "POST / HTTP/1.1\r\nHost: x\r\nContent-Length:2 \r\n\r\n{}\r\n",
}

// unusual has requests that net/http must get, above all those whose end is ambiguous.
var unusual = map[string]string{
	"chunked":            postChunked,
	"length and chunked": "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n",
	"identity":           "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: identity\r\n\r\n",
	"chunked in 1.0":     "POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\nConnection: keep-alive\r\n\r\n0\r\n\r\n",
	"two lengths":        "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nContent-Length: 2\r\n\r\n{}",
	"same length twice":  "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\n{}",
	"signed length":      "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: +2\r\n\r\n{}",
	"space before colon": "POST / HTTP/1.1\r\nHost: x\r\nContent-Length : 2\r\n\r\n{}",
	"space in a name":    "GET / HTTP/1.1\r\nHost: x\r\nA B: c\r\n\r\n",
	"folded line":        "POST / HTTP/1.1\r\nHost: x\r\nA: b\r\n Content-Length: 2\r\n\r\n",
	"bare LF":            "GET / HTTP/1.1\nHost: x\n\n",
	"one bare LF":        "POST / HTTP/1.1\r\nHost: x\nContent-Length: 2\r\n\r\n{}",
	"bare CR":            "POST / HTTP/1.1\r\nHost: x\r\nA: b\rContent-Length: 2\r\n\r\n{}",
	"empty first line":   "\r\n" + get,
	"expect":             "POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n{}",
	"other expectation":  "GET / HTTP/1.1\r\nHost: x\r\nexpect: more\r\n\r\n",
	"no host":            "GET / HTTP/1.1\r\n\r\n",
	"two hosts":          "GET / HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n",
	"invalid host":       "GET / HTTP/1.1\r\nHost: x/y\r\n\r\n",
	"absolute target":    "GET http://y/ HTTP/1.1\r\nHost: x\r\n\r\n",
	"asterisk":           "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n",
	"invalid escape":     "GET /%zz HTTP/1.1\r\nHost: x\r\n\r\n",
	"HTTP/1.2":           "GET / HTTP/1.2\r\nHost: x\r\n\r\n",
	"HTTP/2":             "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
	"list of options":    "GET / HTTP/1.1\r\nHost: x\r\nConnection: te, close\r\n\r\n",
	"long head":          "GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("b", maxHeadBytes) + "\r\n\r\n",
	"many fields":        "GET / HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("A: b\r\n", maxFields) + "\r\n",
	"TLS":                "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
}

func TestWhichPathServes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for name, request := range ordinary {
			got := converse(true, []byte(request+request), 1000)
			if len(got.paths) == 0 || slices.Contains(got.paths, "standard") {
				t.Errorf("%s: served by %q, want only the fast path", name, got.paths)
			}
		}
		for name, request := range unusual {
			if got := converse(true, []byte(request+get), 1000); slices.Contains(got.paths, "fast") {
				t.Errorf("%s: served by %q, want only net/http", name, got.paths)
			}
		}
	})
}

// FuzzSameAsNetHTTP sends the same bytes to a server with the fast path and to one without. The handler must see the
// same requests, and the client must get the same responses.
func FuzzSameAsNetHTTP(f *testing.F) {
	for _, requests := range []map[string]string{ordinary, unusual} {
		for _, request := range requests {
			f.Add([]byte(request), uint16(4095))
			f.Add([]byte(get+request+request+get), uint16(6))
			f.Add([]byte(request[:len(request)-1]), uint16(100))
		}
	}
	f.Fuzz(func(t *testing.T, input []byte, piece uint16) {
		bubble.Test(t, func(t *testing.T) {
			want := converse(false, input, int(piece)+1)
			got := converse(true, input, int(piece)+1)
			if !slices.Equal(got.requests, want.requests) {
				t.Errorf("the handler saw\n%q\nwant\n%q", got.requests, want.requests)
			}
			if got, want := got.responses(), want.responses(); !slices.Equal(got, want) {
				t.Errorf("the client got\n%q\nwant\n%q", got, want)
			}
		})
	})
}

// A conversation is a connection whose client sends fixed bytes, and the record of what has happened on it.
type conversation struct {
	net.Conn // nil
	input    []byte
	piece    int // the size of the largest read
	output   bytes.Buffer
	closed   chan struct{}

	requests, methods, paths []string
}

func converse(fast bool, input []byte, piece int) *conversation {
	c := &conversation{input: input, piece: piece, closed: make(chan struct{})}
	std := standardServer(c.handle)
	if fast {
		New(std).start(c, neverHangsUp)
	} else {
		std.Serve(&singleListener{conn: c})
	}
	<-c.closed
	return c
}

func (c *conversation) handle(w http.ResponseWriter, r *http.Request) {
	var body []byte
	var err error
	if !strings.Contains(r.URL.Path, "unread") {
		body, err = io.ReadAll(r.Body)
	}
	url := *r.URL
	url.User = nil // %#v would print the pointer instead of the user
	seen := fmt.Sprintln(r.Method, r.RequestURI, fmt.Sprintf("%#v %q", url, r.URL.User), r.Proto, r.ProtoMajor, r.ProtoMinor, r.Host, r.RemoteAddr,
		r.Context().Value(http.LocalAddrContextKey), r.Close, r.ContentLength, r.TransferEncoding, fmt.Sprintf("%q %q", r.Header, body), err != nil)
	c.requests = append(c.requests, seen)
	c.methods = append(c.methods, r.Method)
	c.paths = append(c.paths, pathOf(w))

	if strings.Contains(r.URL.Path, "close") || err != nil {
		w.Header().Set("Connection", "close")
	}
	w.Header()["Ratelimit"] = []string{"a", "b"}
	if r.URL.RawQuery != "" {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusTooManyRequests)
		w.Header().Set("Too-Late", "1")
	}
	if r.Method != http.MethodDelete {
		fmt.Fprint(w, "request ", len(c.requests))
	}
}

// responses describes the responses in a way that does not depend on the date or the order of the headers.
func (c *conversation) responses() []string {
	var all []string
	methods := c.methods
	in := bufio.NewReader(bytes.NewReader(c.output.Bytes()))
	for {
		if _, err := in.Peek(1); err != nil {
			return all
		}
		request := new(http.Request)
		if len(methods) > 0 {
			request.Method = methods[0]
		}
		resp, err := http.ReadResponse(in, request)
		if err != nil {
			return append(all, "malformed response")
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.Header["Ratelimit"] != nil {
			methods = methods[1:]
		}
		if resp.Header["Date"] != nil {
			resp.Header.Set("Date", "some")
		}
		resp.Header.Del("Connection") // resp.Close has its meaning
		all = append(all, fmt.Sprintln(resp.Proto, resp.Status, resp.Header, resp.Close, string(body), err))
	}
}

func (c *conversation) Read(p []byte) (int, error) {
	if len(c.input) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), c.piece)], c.input)
	c.input = c.input[n:]
	return n, nil
}

func (c *conversation) Write(p []byte) (int, error) { return c.output.Write(p) }

func (c *conversation) Close() error {
	close(c.closed)
	return nil
}

func (*conversation) LocalAddr() net.Addr              { return &net.TCPAddr{IP: net.IPv6loopback, Port: 1} }
func (*conversation) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv6loopback, Port: 2} }
func (*conversation) SetDeadline(time.Time) error      { return nil }
func (*conversation) SetReadDeadline(time.Time) error  { return nil }
func (*conversation) SetWriteDeadline(time.Time) error { return nil }
