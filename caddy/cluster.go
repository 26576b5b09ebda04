package caddylimit

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// Cluster configures the connection to nodes that run outside Caddy.
type Cluster struct {
	// Nodes are gRPC addresses, as host:port.
	Nodes []string `json:"nodes,omitempty"`
	// Timeout is how long a node may take to answer. It does not include the delay that a leaky_bucket
	// rule imposes on a request. The default is 500 ms.
	Timeout caddy.Duration `json:"timeout,omitempty"`
	// TokenFile is the path of a file with the token, for nodes that require one.
	TokenFile string `json:"token_file,omitempty"`
	// TLS configures connections to nodes whose gRPC port uses TLS.
	TLS *TLS `json:"tls,omitempty"`
}

// TLS holds the paths of PEM files. All fields are optional.
type TLS struct {
	CA   string `json:"ca,omitempty"`   // the CAs that sign the nodes' certificates; default: the system's CAs
	Cert string `json:"cert,omitempty"` // a client certificate, for nodes that require one
	Key  string `json:"key,omitempty"`
}

const defaultTimeout = 500 * time.Millisecond

// clients has a client for each clientKey. Handlers share it, which fills its messages, and a reload
// does not end its connections.
var clients = caddy.NewUsagePool()

// clientKey has all that a client is made of, with the contents of files: a reload takes those that have changed.
type clientKey struct {
	settings             string
	token, ca, cert, key string
}

type pooledClient struct {
	*client.Client
	timeout time.Duration
}

// Destruct implements caddy.Destructor. Requests of the old configuration may still be waiting for answers.
func (c pooledClient) Destruct() error {
	time.AfterFunc(c.timeout, c.Close)
	return nil
}

// connect returns a client, and a function to call when it is not needed any more.
func (c *Cluster) connect(log *slog.Logger) (_ *client.Client, release func() error, err error) {
	key, err := c.read()
	if err != nil {
		return nil, nil, err
	}
	cfg := client.Config{Addresses: c.Nodes, Timeout: cmp.Or(time.Duration(c.Timeout), defaultTimeout), Token: key.token, Logger: log}
	if c.TLS != nil {
		if cfg.TLS, err = key.tls(); err != nil {
			return nil, nil, fmt.Errorf("tls: %w", err)
		}
	}
	pooled, _, err := clients.LoadOrNew(key, func() (caddy.Destructor, error) {
		c, err := client.New(cfg)
		return pooledClient{c, cfg.Timeout}, err
	})
	if err != nil {
		return nil, nil, err
	}
	return pooled.(pooledClient).Client, func() error { _, err := clients.Delete(key); return err }, nil
}

func (c *Cluster) read() (key clientKey, err error) {
	settings, _ := json.Marshal(c) // of strings and numbers
	key.settings = string(settings)
	files := cmp.Or(c.TLS, new(TLS))
	read := func(setting, name string) string {
		text, readErr := readText(setting, name, maxPEMBytes)
		err = errors.Join(err, readErr)
		return text
	}
	key.ca, key.cert, key.key = read("tls: ca", files.CA), read("tls: cert", files.Cert), read("tls: key", files.Key)
	var tokenErr error
	key.token, tokenErr = readToken("token_file", c.TokenFile)
	return key, errors.Join(err, tokenErr)
}

func (k *clientKey) tls() (*tls.Config, error) {
	cfg := new(tls.Config)
	if k.ca != "" {
		if cfg.RootCAs = x509.NewCertPool(); !cfg.RootCAs.AppendCertsFromPEM([]byte(k.ca)) {
			return nil, errors.New("ca: contains no PEM certificate")
		}
	}
	if k.cert == "" && k.key == "" {
		return cfg, nil
	}
	own, err := tls.X509KeyPair([]byte(k.cert), []byte(k.key))
	cfg.Certificates = []tls.Certificate{own}
	return cfg, err
}

// The size limits of files, which are those of the ringlimit command.
const (
	maxSecretBytes = 4096    // of a secret or a token
	maxPEMBytes    = 1 << 20 // of certificates or a key
)

// readText returns the text of the file that a setting names, or "" if it names none.
func readText(setting, name string, limit int) (string, error) {
	if name == "" {
		return "", nil
	}
	data, err := textfile.ReadFile(name, limit)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	text := strings.TrimSpace(string(data))
	if err == nil && text == "" {
		err = fmt.Errorf("%s is empty", name)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", setting, err)
	}
	return text, nil
}

// minToken is as short as nodes let a token be.
const minToken = 16

// readToken is readText for a file with one token.
func readToken(setting, name string) (string, error) {
	token, err := readText(setting, name, maxSecretBytes)
	if token != "" && (len(token) < minToken || strings.ContainsFunc(token, func(c rune) bool { return c <= ' ' || c > '~' })) {
		return "", fmt.Errorf("%s: %s must contain exactly one token: at least %d printable ASCII characters without spaces", setting, name, minToken)
	}
	return token, err
}
