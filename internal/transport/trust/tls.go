package trust

import (
	"cmp"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
)

// ErrStranger is for a peer that has no secret of this cluster.
var ErrStranger = errors.New("has a different secret")

var (
	errNoAuthority   = errors.New("presents a CA-signed certificate, but this node has no peer_ca")
	errNoCertificate = errors.New("presents no CA-signed certificate, which this node requires; set peer_cert on that peer")
)

// TLS is for both ends of a connection between nodes. Each shows a certificate with the key that
// comes from the secret it uses, and accepts those of all its secrets. TLS's own signature proves
// that the other end has the private half, and so the secret. What is shown and accepted follows
// Give and Use; connections that stand are left alone. certificates may be nil.
func (s *Secrets) TLS(certificates *Certificates) *tls.Config {
	own := func() (*tls.Certificate, error) { return cmp.Or(certificates.own(), &s.Used().certificate), nil }
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		GetCertificate:              func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own() },
		GetClientCertificate:        func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() },
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // verify does it
		VerifyConnection:            func(state tls.ConnectionState) error { return s.verify(state.PeerCertificates, certificates) },
		SessionTicketsDisabled:      true, // each connection is to prove it anew
		DynamicRecordSizingDisabled: true, // a frame is to be one record, and one system call
	}
}

// LoopbackTLS is for nodes without a secret, which listen only on loopback. Its key is the same everywhere, so it
// proves nothing, but such nodes need no protocol of their own.
func LoopbackTLS() *tls.Config { return NewSecrets([]*Secret{Derive(nil)}).TLS(nil) }

// verify judges what the other end has shown. TLS has made sure that the chain is not empty.
func (s *Secrets) verify(chain []*x509.Certificate, c *Certificates) error {
	fromSecret := len(chain[0].Issuer.Names) == 0 // see certify
	shown, _ := chain[0].PublicKey.(ed25519.PublicKey)
	switch {
	case !fromSecret && c == nil:
		return errNoAuthority
	case !fromSecret:
		_, authorities := c.Current()
		return Verify(chain, authorities, c.Name)
	case c != nil && c.Only:
		return errNoCertificate
	case !slices.ContainsFunc(s.Accepted(), func(a *Secret) bool { return a.public().Equal(shown) }):
		return ErrStranger
	}
	return nil
}
