package gateways

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

const adminPort = "7704"

// loneNode is a cluster of one node.
type loneNode struct {
	host   string
	status []string // the command that prints its status
}

// newLoneNode starts a node with these lines in its settings file, and with TLS unless cert is nil.
func newLoneNode(t *testing.T, l *land, host string, cert *certificate, settings ...string) *loneNode {
	t.Helper()
	binary, err := tests.Binary("ringlimit")
	if err != nil {
		t.Fatal(err)
	}
	n := &loneNode{host: host}
	n.status = []string{binary, "status", "--admin", "http://" + n.at(adminPort)}
	if cert != nil {
		settings = append(settings, "tls_cert: "+cert.file, "tls_key: "+cert.key)
		n.status = []string{binary, "status", "--admin", "https://" + n.at(adminPort), "--ca", cert.file}
	}
	_, err = l.group.Start(filepath.Join(t.TempDir(), "log"), binary, "serve", "--deadline", "400ms",
		"--config", tempFile(t, strings.Join(settings, "\n")), "--rules", tempFile(t, rules),
		"--http", n.at(httpPort), "--grpc", n.at(grpcPort), "--spoe", n.at(spoePort), "--admin", n.at(adminPort),
		"--peer", n.at("7702"), "--gossip", n.at("7703"))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *loneNode) at(port string) string { return net.JoinHostPort(n.host, port) }

// shows waits until the output of ringlimit status has the text.
func (n *loneNode) shows(t *testing.T, text string) {
	t.Helper()
	eventually(t, func(ctx context.Context) error {
		output, _ := exec.CommandContext(ctx, n.status[0], n.status[1:]...).CombinedOutput()
		if !strings.Contains(string(output), text) {
			return fmt.Errorf("the status does not show %q:\n%s", text, output)
		}
		return nil
	})
}

func eventually(t *testing.T, holds func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := launch.Await(ctx, holds); err != nil {
		t.Fatal(err)
	}
}

// certificate is a self-signed certificate in files.
type certificate struct{ file, key string }

// newCertificate returns a certificate for a DNS name and some IP addresses.
func newCertificate(t *testing.T, name string, hosts ...string) *certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	for _, host := range hosts {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(host))
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return &certificate{
		file: tempFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}))),
		key:  tempFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))),
	}
}
