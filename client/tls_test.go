package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
)

// serveTLS serves c with a certificate for example.com and 127.0.0.1, and returns the address and
// what trusts the certificate.
func serveTLS(t *testing.T, c *counters, ask tls.ClientAuthType) (address string, ca *x509.CertPool, cert tls.Certificate) {
	t.Helper()
	maker := httptest.NewTLSServer(nil)
	maker.Close()
	ca = x509.NewCertPool()
	ca.AddCert(maker.Certificate())
	cert = maker.TLS.Certificates[0]
	server := grpcfront.New(grpcfront.Config{Checker: fronttest.Node(c), TLS: &tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: ask}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Stop(context.Background())
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String(), ca, cert
}

// Over TLS, too, checks go on a connection of their own, and the server has the name that the
// certificate says.
func TestTLS(t *testing.T) {
	address, ca, cert := serveTLS(t, perMinute(t, 50), tls.RequireAnyClientCert)
	own := []tls.Certificate{cert}
	for what, tt := range map[string]struct {
		cfg  *tls.Config
		want string // in the error
	}{
		"by address":                    {&tls.Config{RootCAs: ca, Certificates: own}, ""},
		"by name":                       {&tls.Config{RootCAs: ca, Certificates: own, ServerName: "example.com"}, ""},
		"another name":                  {&tls.Config{RootCAs: ca, Certificates: own, ServerName: "node.test"}, "node.test"},
		"an unknown authority":          {&tls.Config{Certificates: own}, "unknown authority"},
		"without the certificate asked": {&tls.Config{RootCAs: ca}, "certificate required"},
		"plain text":                    {nil, ""},
	} {
		t.Run(what, func(t *testing.T) {
			var dials atomic.Int64
			c, err := client.New(client.Config{Addresses: []string{address}, TLS: tt.cfg, Dial: func(ctx context.Context, to string) (net.Conn, error) {
				dials.Add(1)
				return new(net.Dialer).DialContext(ctx, "tcp", to)
			}})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if tt.want != "" || tt.cfg == nil {
				// A server that refuses a certificate ends the connection, of which the client may
				// hear before it hears why. Another attempt follows at once.
				_, err := c.Check(t.Context(), key(1))
				for tries := 0; err != nil && !strings.Contains(err.Error(), tt.want) && tries < 1000; tries++ {
					time.Sleep(10 * time.Millisecond)
					_, err = c.Check(t.Context(), key(1))
				}
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("%v", err)
				}
				return
			}
			if v, err := c.Check(t.Context(), key(1)); err != nil || !v.Allowed {
				t.Errorf("%+v, %v", v, err)
			}
			if got := dials.Load(); got != 2 {
				t.Errorf("%d connections, want 2", got)
			}
		})
	}
}
