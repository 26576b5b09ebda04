// Package testca makes certificates for tests and chaos scenarios.
package testca

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Authority signs certificates.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// New makes an authority with a certificate of its own.
func New() *Authority { return NewUntil(time.Now().Add(time.Hour)) }

// NewUntil makes one whose certificate ends at a time.
func NewUntil(end time.Time) *Authority {
	a := new(Authority)
	a.cert, a.key = a.sign("authority", end)
	return a
}

func (a *Authority) sign(name string, end time.Time) (*x509.Certificate, crypto.Signer) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		DNSNames: []string{name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: end.Add(-max(time.Until(end), time.Hour) - time.Hour), NotAfter: end,
		BasicConstraintsValid: true, IsCA: a.key == nil,
	}
	parent, signer := a.cert, a.key
	if signer == nil {
		parent, signer = template, key
	}
	der := must(x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer))
	cert := must(x509.ParseCertificate(der))
	return cert, key
}

// must is for calls that fail only if this package is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// PEM is the authority's certificate.
func (a *Authority) PEM() []byte { return encode("CERTIFICATE", a.cert.Raw) }

// Pool trusts the authority.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return pool
}

// Sign makes a certificate for a name and 127.0.0.1, and its key, both in PEM.
func (a *Authority) Sign(name string) (cert, key []byte) {
	return a.SignUntil(name, time.Now().Add(time.Hour))
}

// SignUntil makes one that ends at a time.
func (a *Authority) SignUntil(name string, end time.Time) (cert, key []byte) {
	c, k := a.sign(name, end)
	pkcs8 := must(x509.MarshalPKCS8PrivateKey(k))
	return encode("CERTIFICATE", c.Raw), encode("PRIVATE KEY", pkcs8)
}

// Pair makes a certificate for the end of a connection.
func (a *Authority) Pair(name string) tls.Certificate {
	return must(tls.X509KeyPair(a.Sign(name)))
}

// Files writes the authority's certificate, and another one with its key, into a folder, and returns
// their names.
func (a *Authority) Files(t testing.TB, dir, name string) (ca, cert, key string) {
	t.Helper()
	ca, cert, key = filepath.Join(dir, "ca.crt"), filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	c, k := a.Sign(name)
	for file, data := range map[string][]byte{ca: a.PEM(), cert: c, key: k} {
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return ca, cert, key
}
