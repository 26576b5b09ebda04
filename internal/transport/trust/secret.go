package trust

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"
	"time"
)

// ID tells secrets apart. It gives nothing else away.
type ID uint32

func (id ID) String() string { return fmt.Sprintf("%08x", uint32(id)) }

// Secret is what a node derives from a secret of its cluster. Each part comes by HKDF (RFC 5869)
// under a label of its own, so that none gives away another.
type Secret struct {
	ID     ID
	Gossip []byte // AES-256 key of the gossip
	Token  string // what nodes show each other in each call
	Seed   uint64 // of the counters' hash, in a cluster that begins with this secret

	NamingKey [16]byte // of the hash of names, in the same

	certificate tls.Certificate
}

// Derive returns what the secret stands for.
func Derive(secret []byte) *Secret {
	derive := func(label string) []byte {
		key, err := hkdf.Key(sha256.New, secret, nil, "ringlimit "+label, 32)
		if err != nil {
			panic(err) // only for more than 255 hashes of output
		}
		return key
	}
	return &Secret{
		ID:          ID(binary.BigEndian.Uint32(derive("secret id"))),
		Gossip:      derive("gossip"),
		Token:       hex.EncodeToString(derive("peer token")),
		Seed:        binary.BigEndian.Uint64(derive("counter seed")),
		NamingKey:   [16]byte(derive("naming key")),
		certificate: certify(ed25519.NewKeyFromSeed(derive("node identity"))),
	}
}

// certify wraps a key in what TLS can carry. Only the key counts: nobody looks at names or dates.
func certify(key ed25519.PrivateKey) tls.Certificate {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280, 4.1.2.5: never
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err) // only for a template or a key that makes no sense
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func (s *Secret) public() ed25519.PublicKey {
	return s.certificate.PrivateKey.(ed25519.PrivateKey).Public().(ed25519.PublicKey)
}

// SecretOfFile returns the secret that a file holds: all of it, without one line end that editors add.
func SecretOfFile(data []byte) []byte {
	return bytes.TrimSuffix(bytes.TrimSuffix(data, []byte("\n")), []byte("\r"))
}
