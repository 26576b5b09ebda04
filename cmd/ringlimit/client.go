package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/server/credentials"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
)

// The default addresses have no scheme, so that a TLS flag turns on TLS for them too.
const (
	defaultServer = "127.0.0.1:7700"
	defaultAdmin  = "127.0.0.1:7704"
)

// tlsFlags are the flags for a node that has TLS.
type tlsFlags struct{ ca, cert, key string }

func (t *tlsFlags) bind(f *pflag.FlagSet) {
	f.StringVar(&t.ca, "ca", "", "PEM file with the CA that signed the node's certificate; turns on TLS unless the address starts with http:// (default: the system's CAs)")
	f.StringVar(&t.cert, "cert", "", "PEM file with a client certificate to present to the node")
	f.StringVar(&t.key, "key-file", "", "PEM file with the private key for --cert")
}

// config is nil if no flag is given.
func (t *tlsFlags) config() (*tls.Config, error) {
	if *t == (tlsFlags{}) {
		return nil, nil
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.ca != "" {
		pool, err := tlsfile.Authorities(t.ca)
		if err != nil {
			return nil, fmt.Errorf("--ca: %w", err)
		}
		cfg.RootCAs = pool
	}
	if t.cert != "" || t.key != "" {
		pair, err := tlsfile.KeyPair(t.cert, t.key)
		if err != nil {
			return nil, fmt.Errorf("--cert and --key-file: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// adminFlags are the flags for the admin address of a node, and its token.
type adminFlags struct {
	address, tokenFile string
	env                settings.Env
	tls                tlsFlags
}

func (a *adminFlags) bind(f *pflag.FlagSet, env settings.Env) {
	a.tls.bind(f)
	a.bindAddress(f, env)
}

// bindAddress is bind for a command that has the TLS flags already.
func (a *adminFlags) bindAddress(f *pflag.FlagSet, env settings.Env) {
	a.env = env
	f.StringVar(&a.address, "admin", defaultAdmin, "admin address of a node")
	f.StringVar(&a.tokenFile, "admin-token-file", "", "file with an admin token (default: $RINGLIMIT_ADMIN_TOKEN_FILE, but only for the default --admin address)")
}

// withAdminFlags adds the flags for the admin port to a command.
func (c *command) withAdminFlags(cmd *cobra.Command) *cobra.Command {
	c.admin.bind(cmd.Flags(), c.env)
	return cmd
}

func (a *adminFlags) client() (*apiclient.Client, error) {
	token, err := credentials.ReadToken(a.tokenFile)
	if err != nil {
		return nil, fmt.Errorf("--admin-token-file: %w", err)
	}
	c, err := newClient("admin", a.address, &a.tls)
	if err != nil {
		return nil, err
	}
	if a.tokenFile == "" && strings.HasSuffix(c.Base, "://"+defaultAdmin) {
		file, _ := a.env(settings.Variable("admin-token-file"))
		token, _ = credentials.ReadToken(file) // the node's own, in its container; it may need none
	}
	c.Token = string(token)
	return c, nil
}

// eitherPortClient returns a client for the admin port if a flag names that port or its token, and otherwise for the HTTP port.
func (c *command) eitherPortClient(f *pflag.FlagSet) (*apiclient.Client, error) {
	if !f.Changed("admin") && !f.Changed("admin-token-file") {
		return c.server.client()
	}
	if f.Changed("server") || f.Changed("token-file") {
		return nil, errors.New("--server and --token-file cannot be combined with --admin or --admin-token-file; choose one port")
	}
	c.admin.tls = c.server.tls
	return c.admin.client()
}

// newClient accepts a URL or host:port as the value of a flag.
func newClient(flag, given string, secured *tlsFlags) (*apiclient.Client, error) {
	cfg, err := secured.config()
	if err != nil {
		return nil, err
	}
	given = strings.TrimSpace(given)
	full := given
	switch {
	case strings.Contains(given, "://"):
	case cfg != nil:
		full = "https://" + given
	default:
		full = "http://" + given
	}
	u, err := url.Parse(full)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("--%s: %q is not an address; write it like http://%s", flag, given, settings.SuggestAddress(flag, given))
	}
	return apiclient.New(u.Scheme+"://"+u.Host, cfg), nil
}

// serverFlags are the flags for the HTTP address of a node, and a token for it.
type serverFlags struct {
	address, tokenFile string
	tls                tlsFlags
}

func (s *serverFlags) bind(f *pflag.FlagSet) {
	f.StringVar(&s.address, "server", defaultServer, "HTTP address of a node")
	f.StringVar(&s.tokenFile, "token-file", "", "file with an authentication token, if the node requires one")
	s.tls.bind(f)
}

func (s *serverFlags) client() (*apiclient.Client, error) {
	token, err := credentials.ReadToken(s.tokenFile)
	if err != nil {
		return nil, fmt.Errorf("--token-file: %w", err)
	}
	c, err := newClient("server", s.address, &s.tls)
	if err == nil {
		c.Token = string(token)
		c.TokenFlag = "--token-file"
	}
	return c, err
}
