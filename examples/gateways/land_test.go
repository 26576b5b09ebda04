package gateways

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// land has the addresses and processes of a test: a range of loopback addresses that nobody
// else uses, and a group that ends the processes.
type land struct {
	net   cluster.Network
	group launch.Group
	proxy string // the address of a proxy in front of the gateways

	mu    sync.Mutex
	hosts int
}

// firstHost is above the addresses of a cluster's nodes.
const firstHost = 10

func newLand(t *testing.T) *land {
	t.Helper()
	n, err := cluster.NewLoopback()
	if err != nil {
		t.Fatal(err)
	}
	l := &land{net: n, hosts: firstHost}
	l.proxy = l.host(t)
	t.Cleanup(l.group.Kill)
	return l
}

// host returns an address that was not used before.
func (l *land) host(t *testing.T) string {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	place, err := l.net.Place(l.hosts)
	if err != nil {
		t.Fatal(err)
	}
	l.hosts++
	return place.Host
}

// serve runs a server at a new address until the test ends.
func (l *land) serve(t *testing.T, s *http.Server) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(l.host(t), "8080"))
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(listener)
	t.Cleanup(func() { s.Close() })
	return listener.Addr().String()
}

// answer is a client's response.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) String() string { return fmt.Sprintf("%d %v %.300s", a.status, a.header, a.body) }

// client sends requests from an address of its own, by which the limiter identifies it.
type client struct {
	*http.Client
	host string
	dial func(ctx context.Context, address string) (net.Conn, error)
}

func (l *land) client(t *testing.T) *client { return clientAt(t, l.host(t)) }

func clientAt(t *testing.T, host string) *client {
	from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
	transport := &http.Transport{DialContext: from.DialContext}
	t.Cleanup(transport.CloseIdleConnections)
	return &client{
		Client: &http.Client{Transport: transport, Timeout: 10 * time.Second},
		host:   host,
		dial: func(ctx context.Context, address string) (net.Conn, error) {
			return from.DialContext(ctx, "tcp", address)
		},
	}
}

// do sends a request with headers, "Name: value".
func (c *client) do(ctx context.Context, method, url string, body io.Reader, lines ...string) (a answer, err error) {
	r, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return a, err
	}
	setLines(r.Header, lines)
	resp, err := c.Do(r)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return answer{resp.StatusCode, resp.Header, string(text)}, err
}

func (c *client) get(t *testing.T, url string, lines ...string) answer {
	t.Helper()
	a, err := c.do(t.Context(), "GET", url, nil, lines...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func setLines(h http.Header, lines []string) {
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		h.Add(name, value)
	}
}
