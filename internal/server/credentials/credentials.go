// Package credentials reads the secrets, certificates and tokens of a server from their files. It reads the files again
// while the server runs, so that credentials can be replaced without a restart.
package credentials

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/files/watch"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/socket"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

// Store has the certificates and tokens of a server.
type Store struct {
	Peers  *trust.Certificates // nil if nodes authenticate each other by the secret
	Region *node.Region        // nil if the cluster is not a region
	Gate   *access.Gate        // authorizes calls to the HTTP and gRPC APIs

	certificates *tlsfile.Files // for the client and admin ports; nil if they use plain text
	tokens       *access.Tokens // the tokens in Gate; nil if it requires none
	adminTokens  atomic.Pointer[[]access.AdminToken]
	usingTokens  sync.Mutex // held to change either kind of token, because they must not overlap

	files   map[string]pollFunc // by the name of the setting
	refused *meter.Vector
	expiry  *meter.Vector
	log     *slog.Logger
}

// A pollFunc reads a file again, and reports whether it has applied a change or refused one.
type pollFunc func() (changed bool, err error)

// openFile reads a file of at most limit bytes and applies it. The function that it returns applies later changes.
func openFile(name string, limit int, apply func(data []byte) error) (pollFunc, error) {
	pipes := pipeCache{}
	read := func() ([]byte, watch.Sum, error) {
		data, err := pipes.readFile(name, limit)
		return data, watch.Hash(data), err
	}
	return openContent(read, apply)
}

// openContent is openFile for any content that read returns.
func openContent[T any](read func() (T, watch.Sum, error), apply func(T) error) (pollFunc, error) {
	file, content, err := watch.Open(read)
	if err != nil {
		return nil, err
	}
	return func() (bool, error) { return file.Poll(apply) }, apply(content)
}

// pipeCache holds what was read from pipes, such as /dev/stdin. A second read would find a pipe empty, or block.
type pipeCache map[string][]byte

// readFile reads a regular file each time, and any other file only once.
func (c pipeCache) readFile(name string, limit int) ([]byte, error) {
	if data, ok := c[name]; ok {
		return data, nil
	}
	data, err := textfile.ReadSecretFile(name, limit)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		c[name] = data
	}
	return data, nil
}

// certificateRights are the values of --client-certs.
var certificateRights = map[string]access.Certificates{"ask": access.Accepted, "require": access.Required}

// Open reads the certificates and tokens that the settings name.
func Open(s *settings.Settings, log *slog.Logger) (*Store, error) {
	c := &Store{
		log:   log,
		files: map[string]pollFunc{},
		refused: meter.NewCounterVector("ringlimit_file_refused_total",
			"Times a changed certificate, token or secret file was rejected. The previous contents stayed active. The file label is the setting that holds the file's path.",
			"file"),
		expiry: meter.NewGaugeVector("ringlimit_certificate_expiry_timestamp_seconds",
			"When the active certificate expires, in Unix time. The file label is the setting that holds the certificate's path, such as tls_cert.",
			"file"),
	}
	if s.TLSCert != "" {
		files, err := c.OpenCertificates("tls_cert", tlsfile.Names{Cert: s.TLSCert, Key: s.TLSKey, CA: s.ClientCA})
		if err != nil {
			return nil, s.Locate("tls-cert", err)
		}
		c.certificates = files
	}
	if err := c.openPeers(s); err != nil {
		if s.PeerCert == "" {
			return nil, s.Locate("peer-ca", err)
		}
		return nil, s.Locate("peer-cert", err)
	}
	if err := c.openRegion(s); err != nil {
		return nil, s.Locate("region-cert", err)
	}
	certificates := access.Ignored
	if s.ClientCA != "" {
		certificates = certificateRights[s.ClientCerts]
	}
	c.Gate = access.NewGate(certificates, nil)
	c.adminTokens.Store(new([]access.AdminToken))
	if err := c.openTokens("admin_token_file", s.AdminTokenFile, maxAdminTokens, c.useAdminTokens); err != nil {
		return nil, s.Locate("admin-token-file", err)
	}
	if err := c.openTokens("token_file", s.TokenFile, maxTokens, c.useTokens); err != nil {
		return nil, s.Locate("token-file", err)
	}
	return c, nil
}

// Metrics returns the metrics about refused files and the expiry of certificates.
func (c *Store) Metrics() []*meter.Metric { return []*meter.Metric{c.refused.Metric, c.expiry.Metric} }

// AdminTokens returns the tokens that the admin API currently accepts.
func (c *Store) AdminTokens() []access.AdminToken { return *c.adminTokens.Load() }

// TLS returns the configuration for a client or admin port, or nil if those ports use plain text.
func (c *Store) TLS(protocols ...string) *tls.Config {
	if c.certificates == nil {
		return nil
	}
	return c.certificates.TLS(protocols...)
}

// Secure adds TLS to l, if the server has a certificate.
func (c *Store) Secure(l net.Listener, protocols ...string) net.Listener {
	if c.certificates == nil {
		return l
	}
	return tls.NewListener(l, c.TLS(protocols...))
}

// SecureHTTP is like Secure, for an HTTP server.
func (c *Store) SecureHTTP(l net.Listener) net.Listener {
	return c.Secure(socket.Listener(l), "h2", "http/1.1")
}

// Watch applies changes to the files of certificates and tokens until ctx ends.
func (c *Store) Watch(ctx context.Context) { c.watchFiles(ctx, c.files) }

// watchFiles polls each file in its own goroutine, so that a hung file does not keep a revoked token valid.
func (c *Store) watchFiles(ctx context.Context, files map[string]pollFunc) {
	var watching sync.WaitGroup
	for setting, poll := range files {
		c.refused.With(setting)
		watching.Go(func() {
			watch.Run(ctx, c.log.With("setting", setting), func() { c.pollAndLog(setting, poll) })
		})
	}
	<-ctx.Done()
	watching.Wait()
}

func (c *Store) pollAndLog(setting string, poll pollFunc) {
	switch changed, err := poll(); {
	case err != nil:
		c.refused.With(setting).Add(1)
		c.log.Error("a changed file was rejected; the previous contents stay active", "setting", setting, "error", err)
	case changed:
		c.log.Info("reloaded a changed file", "setting", setting)
	}
}
