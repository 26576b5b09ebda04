// Package tlsfile has TLS for servers whose certificates are in files, which may change while the
// servers run: certificates are renewed, and Kubernetes replaces the files of a secret.
package tlsfile

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/files/watch"
)

// maxBytes is more than any chain of certificates takes.
const maxBytes = 1 << 20

// Names are the names of the files.
type Names struct {
	Cert string // the own certificate, and those between it and its authority, in PEM; empty: none
	Key  string // its private key, in PEM
	CA   string // the authorities whose certificates others may show, in PEM; empty: clients are not asked
	// Check may refuse a certificate before it is used. It is optional.
	Check func(own *tls.Certificate, authorities *x509.CertPool) error
}

// Files are the files of one server.
type Files struct {
	names   Names
	watcher *watch.File[texts]
	current atomic.Pointer[content]
}

// texts are the files in PEM. A text is nil if no file was named for it.
type texts struct{ cert, key, ca []byte }

// content is what the files had when they were last valid.
type content struct {
	cert        *tls.Certificate
	authorities *x509.CertPool
}

// Open reads the files for the first time. The error names the file, and says what is wrong.
func Open(names Names) (*Files, error) {
	watcher, first, err := watch.Open(names.read)
	if err != nil {
		return nil, err
	}
	f := &Files{names: names, watcher: watcher}
	if err := f.use(first); err != nil {
		return nil, err
	}
	return f, nil
}

// Poll reads the files again and uses them if they have changed, as [watch.File.Poll] does. If they are invalid, the
// previous certificates stay in use.
func (f *Files) Poll() (changed bool, err error) {
	return f.watcher.Poll(func(t texts) error {
		return watch.Temporary(f.use(t)) // a certificate may not be valid yet
	})
}

// Current returns the certificate and the authorities in use. Each is nil if no file was named for it.
func (f *Files) Current() (own *tls.Certificate, authorities *x509.CertPool) {
	c := f.current.Load()
	return c.cert, c.authorities
}

// Expires is when the own certificate ends.
func (f *Files) Expires() time.Time { return f.current.Load().cert.Leaf.NotAfter }

// TLS is for a server. Each handshake has what the files had at that time.
func (f *Files) TLS(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: protocols,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			c := f.current.Load()
			cfg := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{*c.cert}}
			if c.authorities != nil {
				cfg.ClientCAs, cfg.ClientAuth = c.authorities, tls.VerifyClientCertIfGiven
			}
			return cfg, nil
		},
	}
}

func (n Names) read() (texts, watch.Sum, error) {
	cert, certErr := read(n.Cert, "CERTIFICATE")
	key, keyErr := read(n.Key, "PRIVATE KEY")
	ca, caErr := read(n.CA, "CERTIFICATE")
	return texts{cert, key, ca}, watch.Hash(cert, key, ca), cmp.Or(certErr, keyErr, caErr)
}

// use makes the texts current if they are valid.
func (f *Files) use(t texts) (err error) {
	c := new(content)
	if t.ca != nil {
		c.authorities, err = pool(f.names.CA, t.ca)
		if err != nil {
			return err
		}
	}
	if t.cert != nil {
		c.cert, err = f.keyPair(t, c.authorities)
		if err != nil {
			return err
		}
	}
	f.current.Store(c)
	return nil
}

func (f *Files) keyPair(t texts, authorities *x509.CertPool) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(t.cert, t.key)
	if err != nil {
		return nil, fmt.Errorf("%s with the key in %s: %w", f.names.Cert, f.names.Key, err)
	}
	if f.names.Check != nil {
		if err := f.names.Check(&pair, authorities); err != nil {
			return nil, fmt.Errorf("%s: %w", f.names.Cert, err)
		}
	}
	return &pair, nil
}

// KeyPair reads a certificate and its private key from PEM files.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := read(certFile, "CERTIFICATE")
	key, keyErr := read(keyFile, "PRIVATE KEY")
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// Authorities reads a PEM file with certificates of authorities.
func Authorities(name string) (*x509.CertPool, error) {
	data, err := read(name, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	return pool(name, data)
}

// pool has all certificates of a file. One that cannot be read is an error, not left out: whom it
// vouches for would be refused, and nobody would know why.
func pool(name string, data []byte) (*x509.CertPool, error) {
	all := x509.NewCertPool()
	for n := 1; ; n++ {
		var block *pem.Block
		if block, data = pem.Decode(data); block == nil {
			return all, nil
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %w", name, n, err)
		}
		all.AddCert(cert)
	}
}

var errTooLong = fmt.Errorf("is longer than %d bytes; want a PEM file", maxBytes)

// read returns the text of a PEM file that has a block of a kind, and nil if there is no name.
func read(name, kind string) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, textfile.HideSecret(err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if err == nil && len(data) > maxBytes {
		err = errTooLong
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err == nil {
		err = expect(data, kind)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// expect says what is in a file that does not have what it should have.
func expect(data []byte, kind string) error {
	const maxNamedBlocks = 5
	var others []string
	for rest := data; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		switch {
		case block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "":
			return errors.New("the key is encrypted; remove the passphrase with openssl pkey -in KEY -out PLAIN")
		case strings.HasSuffix(block.Type, kind): // there is EC PRIVATE KEY, too
			return nil
		}
		if len(others) < maxNamedBlocks {
			others = append(others, block.Type)
		}
	}
	if len(others) == 0 {
		return fmt.Errorf("contains no PEM %s; a PEM block begins with -----BEGIN", kind)
	}
	return fmt.Errorf("contains no %s; found %.64q", kind, others)
}
