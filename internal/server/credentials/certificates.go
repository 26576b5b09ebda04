package credentials

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

// OpenCertificates reads certificates and adds them to the watched files. setting names them in logs and
// metrics. It must be called before Watch.
func (c *Store) OpenCertificates(setting string, names tlsfile.Names) (*tlsfile.Files, error) {
	files, err := tlsfile.Open(names)
	if err != nil {
		return nil, err
	}
	c.files[setting] = files.Poll
	if names.Cert != "" {
		e := expiry{gauge: c.expiry.With(setting), log: c.log.With("setting", setting)}
		e.report(files.Expires(), time.Now())
		c.files[setting] = func() (bool, error) {
			changed, err := files.Poll()
			e.report(files.Expires(), time.Now())
			return changed, err
		}
	}
	return files, nil
}

// openPeers reads the certificates for the connections between nodes, if there are any. It refuses a
// certificate that nodes with the same settings would refuse, because that would cut this node off.
func (c *Store) openPeers(s *settings.Settings) error {
	if s.PeerCA == "" {
		return nil
	}
	files, err := c.OpenCertificates("peer_cert", tlsfile.Names{Cert: s.PeerCert, Key: s.PeerKey, CA: s.PeerCA, Check: hasName(s.PeerName)})
	if err != nil {
		return err
	}
	c.Peers = &trust.Certificates{Name: s.PeerName, Current: files.Current, Only: s.PeerTLS == "certificates"}
	return nil
}

// openRegion is openPeers for the connections between regions.
func (c *Store) openRegion(s *settings.Settings) error {
	if s.Region == "" {
		return nil
	}
	files, err := c.OpenCertificates("region_cert", tlsfile.Names{Cert: s.RegionCert, Key: s.RegionKey, CA: s.RegionCA, Check: hasName(s.Region)})
	if err != nil {
		return err
	}
	c.Region = &node.Region{Name: s.Region, Listen: s.RegionListen, Certificates: files.Current}
	return nil
}

// hasName returns a function that verifies a node's own certificate as other nodes will.
func hasName(name string) func(own *tls.Certificate, authorities *x509.CertPool) error {
	return func(own *tls.Certificate, authorities *x509.CertPool) error {
		chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
		if err != nil {
			return err
		}
		return trust.Verify(chain, authorities, name)
	}
}

// expiry reports when a certificate expires: always in a metric, and in the log once a day from two weeks
// before.
type expiry struct {
	gauge  *atomic.Int64
	log    *slog.Logger
	logged time.Time // the end of the last day that was reported; days are counted from the expiry
}

const (
	day          = 24 * time.Hour
	expiryNotice = 14 * day
)

func (e *expiry) report(end, now time.Time) {
	e.gauge.Store(end.Unix())
	left := end.Sub(now)
	today := end.Add(-left.Truncate(day))
	if left < 0 {
		today = today.Add(day)
	}
	switch {
	case left >= expiryNotice || today.Equal(e.logged):
	case left < 0:
		e.log.Error("the certificate has expired, and new connections are refused; replace its file", "end", end)
	default:
		e.log.Warn("the certificate expires soon; replace its file", "end", end)
	}
	e.logged = today
}
