package limiter

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
)

const maxTokenFile = 64 << 10

// serversCredentials reads the token and the TLS files for each new connection to the servers, because they are rotated while
// the program runs.
type serversCredentials struct {
	servers *settings.Servers
	log     *slog.Logger

	mu      sync.Mutex
	token   string
	tls     *tls.Config // nil for plain text
	problem string      // why the files could not be read last time, or ""
}

// openCredentials returns an error if a file cannot be used.
func openCredentials(servers *settings.Servers, log *slog.Logger) (*serversCredentials, error) {
	c := &serversCredentials{servers: servers, log: log, token: servers.Token}
	if servers.TLS {
		c.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return c, c.read(func(name string) bool { return name != "" })
}

// current implements client.Config.Credentials. If a file cannot be used, its previous contents apply.
func (c *serversCredentials) current() (string, *tls.Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	problem := ""
	if err := c.read(canBeReadAgain); err != nil {
		problem = err.Error()
	}
	if problem != "" && problem != c.problem {
		c.log.Warn("a file for the connections to the servers cannot be used; its previous contents stay active", "error", problem)
	}
	c.problem = problem
	return c.token, c.tls
}

// canBeReadAgain is false for a pipe, such as /dev/stdin. A second read would find it empty, or block.
func canBeReadAgain(name string) bool {
	if name == "" {
		return false
	}
	info, err := os.Stat(name)
	return err != nil || info.Mode().IsRegular()
}

// read reads the files that the function selects. An unusable file does not keep the others from being read.
func (c *serversCredentials) read(selects func(name string) bool) error {
	var tokenErr, caErr, certErr error
	if selects(c.servers.TokenFile) {
		tokenErr = c.readToken()
	}
	if c.tls != nil && selects(c.servers.CA) {
		caErr = c.readCA()
	}
	if c.tls != nil && selects(c.servers.Cert) && selects(c.servers.Key) {
		certErr = c.readCertificate()
	}
	return errors.Join(tokenErr, caErr, certErr)
}

// readToken takes the first token of the token file, which may be the servers' own file.
func (c *serversCredentials) readToken() error {
	data, err := textfile.ReadSecretFile(c.servers.TokenFile, maxTokenFile)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", settings.ServersTokenFileVariable, err)
	}
	for line := range strings.Lines(string(data)) {
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			c.token = words[0]
			return nil
		}
	}
	return fmt.Errorf("%s: the file has no token", settings.ServersTokenFileVariable)
}

func (c *serversCredentials) readCA() error {
	authorities, err := tlsfile.Authorities(c.servers.CA)
	if err != nil {
		return fmt.Errorf("%s: %w", settings.ServersCAVariable, err)
	}
	c.tls = c.tls.Clone() // connections may be using it
	c.tls.RootCAs = authorities
	return nil
}

func (c *serversCredentials) readCertificate() error {
	pair, err := tlsfile.KeyPair(c.servers.Cert, c.servers.Key)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", settings.ServersCertVariable, settings.ServersKeyVariable, err)
	}
	c.tls = c.tls.Clone()
	c.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return nil
}
