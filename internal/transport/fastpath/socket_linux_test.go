package fastpath

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// listen serves h on a loopback port, with TLS unless cfg is nil, and returns the address.
func listen(t *testing.T, cfg *tls.Config, h http.HandlerFunc) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if cfg != nil {
		l = tls.NewListener(l, cfg)
	}
	s := New(standardServer(h))
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return l.Addr().String()
}

// dial connects to a server, with TLS unless cfg is nil.
func dial(t *testing.T, address string, cfg *tls.Config) *client {
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	if cfg != nil {
		c = tls.Client(c, cfg)
	}
	return newClient(t, c)
}

// tlsConfigs returns the configurations of a server and of a client that has a certificate.
func tlsConfigs() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	s.Close()
	server = &tls.Config{Certificates: s.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert, NextProtos: []string{"h2", "http/1.1"}}
	client = s.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	client.Certificates = s.TLS.Certificates
	client.ServerName = "example.com"
	return server, client
}

func TestTLS(t *testing.T) {
	serverConfig, clientConfig := tlsConfigs()
	address := listen(t, serverConfig, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, pathOf(w), " ", r.Proto, " ", len(r.TLS.PeerCertificates))
	})
	c := dial(t, address, clientConfig)
	if got := c.ask(get); got != "fast HTTP/1.1 1" {
		t.Errorf("an ordinary request: %q", got)
	}
	if got := c.ask(postChunked); got != "standard HTTP/1.1 1" {
		t.Errorf("an unusual request: %q", got)
	}

	c = dial(t, address, nil)
	c.send(get)
	if got, _ := c.awaitEnd(); !strings.HasPrefix(got, "HTTP/1.0 400 ") {
		t.Errorf("a request without TLS: %q", got)
	}
}

func TestHTTP2(t *testing.T) {
	serverConfig, clientConfig := tlsConfigs()
	transport := &http.Transport{TLSClientConfig: clientConfig, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("https://" + listen(t, serverConfig, tellPath))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK || resp.ProtoMajor != 2 {
		t.Errorf("%s %s", resp.Proto, resp.Status)
	}
}

func TestHangUpIsNoticed(t *testing.T) {
	secureServer, secureClient := tlsConfigs()
	for _, cfg := range []struct{ server, client *tls.Config }{{}, {secureServer, secureClient}} {
		waiting, ended := make(chan error), make(chan struct{})
		address := listen(t, cfg.server, func(_ http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				return
			}
			time.Sleep(2 * probeInterval)
			waiting <- r.Context().Err()
			<-r.Context().Done()
			close(ended)
		})
		c := dial(t, address, cfg.client)
		c.send(get)
		c.send(ordinary["Go"]) // unread bytes neither look like a hang-up nor hide one
		if err := <-waiting; err != nil {
			t.Errorf("while the client waits: %v", err)
		}
		c.Close()
		<-ended
	}
}

func TestRefusalReachesClientThatIsStillSending(t *testing.T) {
	address := listen(t, nil, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestEntityTooLarge) })
	c := dial(t, address, nil)
	c.send("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n")
	if resp, _ := c.receive(); resp.StatusCode != http.StatusRequestEntityTooLarge || !resp.Close {
		t.Errorf("%s, Close = %v", resp.Status, resp.Close)
	}
	if rest, _ := c.awaitEnd(); rest != "" {
		t.Errorf("after the response: %q", rest)
	}
	for range 10 {
		c.send(strings.Repeat("x", 1000)) // it would fail after a reset
	}
}
