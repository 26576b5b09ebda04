package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	liverules "github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// These are the first bytes of each protocol.
const (
	httpOpening = "HEAD /v1/authorize HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	grpcOpening = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	spoeOpening = "\x00\x00\x00\x81\x01\x00\x00\x00\x01\x00\x00\x12supported-versions"
)

// mistakeTest is a running server, and the mistakes that it should have counted.
type mistakeTest struct {
	*testing.T
	*Listeners
	node *node.Node
	want map[status.Mistake]uint64
}

func startMistakeTest(t *testing.T, f *fixture) *mistakeTest {
	if runtime.GOOS != "linux" {
		t.Skip("needs the HTTP fast path, which inspects new connections and exists only on Linux")
	}
	m := &mistakeTest{T: t, want: map[status.Mistake]uint64{}}
	f.settings.SPOE = "127.0.0.1:0"
	ctx, cancel := context.WithCancel(context.Background())
	started, ended := make(chan struct{}, 2), make(chan error, 1)
	go func() {
		ended <- f.run(ctx, func(n *node.Node, l *Listeners) {
			if m.node == nil {
				m.node, m.Listeners = n, l
			}
			started <- struct{}{}
		})
	}()
	select {
	case <-started:
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return m
}

// send opens a connection, with TLS unless cfg is nil, and returns the first bytes of the answer to text.
func (m *mistakeTest) send(port net.Listener, cfg *tls.Config, text string) string {
	m.Helper()
	c, err := net.Dial("tcp", port.Addr().String())
	if err != nil {
		m.Fatal(err)
	}
	if cfg != nil {
		c = tls.Client(c, cfg)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(c, text); err != nil || text == "" {
		return ""
	}
	answer, _ := io.ReadAll(io.LimitReader(c, int64(len("HTTP/1.1 200"))))
	return string(answer)
}

// counted waits until the node has counted one more such mistake, and no other.
func (m *mistakeTest) counted(mistake status.Mistake) {
	m.Helper()
	m.want[mistake]++
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		got := m.node.Status(m.Context()).Nodes[0].CallerMistakes
		if maps.Equal(got, m.want) {
			return
		}
		if time.Since(began) > patience {
			m.Fatalf("got %v, want %v", got, m.want)
		}
	}
}

func (m *mistakeTest) unavailable(answer string) {
	m.Helper()
	if answer != "HTTP/1.1 503" {
		m.Errorf("got %q, want status 503", answer)
	}
}

func TestMistakesOnPlainPorts(t *testing.T) {
	t.Parallel()
	f := alone()
	f.settings.Identity.TrustedProxies = []string{"none"}
	m := startMistakeTest(t, f)
	for _, port := range []net.Listener{m.HTTP, m.GRPC, m.SPOE} {
		m.send(port, nil, "") // a TCP health check is no mistake
		m.send(port, &tls.Config{ServerName: "a"}, httpOpening)
		m.counted(status.TLSToPlain)
	}
	if _, err := new(http.Client).Get("https://" + m.HTTP.Addr().String()); !errors.Is(err, http.ErrSchemeMismatch) {
		t.Errorf("an HTTPS client gets %v, want %v", err, http.ErrSchemeMismatch)
	}
	m.counted(status.TLSToPlain)
	// Envoy passes on its client's method, and would fail open if the node hung up.
	if answer := m.send(m.HTTP, nil, strings.Replace(httpOpening, "HEAD", "PRI", 1)); answer != "HTTP/1.1 200" {
		t.Errorf("the method PRI: got %q, want status 200", answer)
	}
	for _, port := range []net.Listener{m.GRPC, m.SPOE} {
		m.unavailable(m.send(port, nil, strings.Replace(httpOpening, "/v1/authorize", "/metrics", 1))) // not from a gateway
		m.unavailable(m.send(port, nil, httpOpening))
		m.counted(status.WrongPort)
	}
	for _, test := range []struct {
		port net.Listener
		text string
	}{{m.HTTP, grpcOpening}, {m.HTTP, spoeOpening}, {m.GRPC, spoeOpening}, {m.SPOE, grpcOpening}, {m.Admin, httpOpening}, {m.Admin, grpcOpening}} {
		m.send(test.port, nil, test.text)
		m.counted(status.WrongPort)
	}

	forwarded := strings.Replace(httpOpening, "Host:", "X-Forwarded-For: 192.0.2.1\r\nHost:", 1)
	m.send(m.HTTP, nil, strings.Replace(httpOpening, "/v1/authorize", "/favicon.ico", 1)) // not from a gateway
	for _, path := range []string{"/authorize", "/v1/check"} {
		m.send(m.HTTP, nil, strings.Replace(forwarded, "/v1/authorize", path, 1))
		m.counted(status.WrongPath)
	}
	m.send(m.HTTP, nil, forwarded)
	m.counted(status.UntrustedProxy)
	m.send(m.HTTP, nil, strings.Replace(httpOpening, "Host:", "X-API-Key: a\r\nX-API-Key: b\r\nHost:", 1))
	m.counted(status.InvalidHeader)

	// So far, no rule has needed the route that the gateway leaves out.
	login := `{"rules":[{"name":"login","route_pattern":"/login","algorithm":"token_bucket","limit":5,"window":"1h"}]}`
	if _, err := m.node.PutEntity(rules.EntityName{Kind: rules.TierEntity, Name: "default"}, []byte(login), liverules.Precondition{}); err != nil {
		t.Fatal(err)
	}
	m.send(m.HTTP, nil, strings.Replace(forwarded, "Host:", "X-API-Key: a\r\nHost:", 1))
	m.counted(status.MissingRoute)

	for _, mistake := range []status.Mistake{status.TLSToPlain, status.WrongPort, status.WrongPath, status.MissingRoute} {
		series := fmt.Sprintf(`ringlimit_caller_mistakes_total\{mistake=%q\} %d\n`, mistake, m.want[mistake])
		servertest.AwaitPage(t, m.Admin.Addr().String()+"/metrics", series)
	}
}

func TestMistakesOnTLSPorts(t *testing.T) {
	t.Parallel()
	ca := testca.New()
	f := alone()
	_, f.settings.TLSCert, f.settings.TLSKey = ca.Files(t, t.TempDir(), "ringlimit.internal")
	f.settings.Identity.Key = []string{"header:X-API-Key"}
	m := startMistakeTest(t, f)
	for _, port := range []net.Listener{m.HTTP, m.GRPC, m.SPOE} {
		m.send(port, nil, "") // a TCP health check is no mistake
		m.unavailable(m.send(port, nil, httpOpening))
		m.counted(status.PlainToTLS)
		m.send(port, &tls.Config{ServerName: "another.example", RootCAs: ca.Pool()}, httpOpening)
		m.counted(status.FailedHandshake)
	}
	trusting := &tls.Config{ServerName: "ringlimit.internal", RootCAs: ca.Pool()}
	m.unavailable(m.send(m.GRPC, trusting, httpOpening))
	m.counted(status.WrongPort)
	m.send(m.HTTP, trusting, "")
	m.counted(status.UnusedTLS)
	m.send(m.HTTP, trusting, httpOpening)
	m.counted(status.MissingKey)
}
