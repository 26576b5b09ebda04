package limiter

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
)

const maxTokenFile = 64 << 10

// readToken returns the first token of the token file, which may be the servers' own file, or else the token of the variable.
func readToken(servers *settings.Servers) (string, error) {
	if servers.TokenFile == "" {
		return servers.Token, nil
	}
	data, err := textfile.ReadSecretFile(servers.TokenFile, maxTokenFile)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", settings.ServersTokenFileVariable, err)
	}
	for line := range strings.Lines(string(data)) {
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			return words[0], nil
		}
	}
	return "", fmt.Errorf("%s: the file has no token", settings.ServersTokenFileVariable)
}

// readTLS returns the TLS configuration for the connections to the servers.
func readTLS(servers *settings.Servers) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if servers.CA != "" {
		var err error
		cfg.RootCAs, err = tlsfile.Authorities(servers.CA)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", settings.ServersCAVariable, err)
		}
	}
	if servers.Cert == "" {
		return cfg, nil
	}
	first, err := tlsfile.KeyPair(servers.Cert, servers.Key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", settings.ServersCertVariable, settings.ServersKeyVariable, err)
	}
	// Each connection reads the files again, because certificates are renewed while the program runs.
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if renewed, err := tlsfile.KeyPair(servers.Cert, servers.Key); err == nil {
			return &renewed, nil
		}
		return &first, nil
	}
	return cfg, nil
}
