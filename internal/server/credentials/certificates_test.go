package credentials

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

func TestExpiryIsLoggedDaily(t *testing.T) {
	var log strings.Builder
	e := expiry{gauge: new(atomic.Int64), log: slog.New(slog.NewTextHandler(&log, nil))}
	end := time.Unix(2e9, 0)
	for now := end.Add(-30 * day); now.Before(end.Add(2 * day)); now = now.Add(time.Hour) {
		e.report(end, now)
	}
	if soon, over := strings.Count(log.String(), "expires soon"), strings.Count(log.String(), "has expired"); soon != 14 || over != 2 {
		t.Errorf("%d warnings and %d errors", soon, over)
	}
}

// A certificate that the other nodes would refuse leaves the old one in force, and starts no node.
func TestPeerCertificateHasToFit(t *testing.T) {
	ca, s, log := testca.New(), settings.Default(), slog.New(slog.DiscardHandler)
	s.PeerName = "nodes.test"
	s.PeerCA, s.PeerCert, s.PeerKey = ca.Files(t, t.TempDir(), s.PeerName)
	d, err := Open(s, log)
	if err != nil {
		t.Fatal(err)
	}
	old, _ := d.Peers.Current()
	for want, sign := range map[string]func() (cert, key []byte){
		"not nodes.test":    func() (cert, key []byte) { return ca.Sign("other.test") },
		"unknown authority": func() (cert, key []byte) { return testca.New().Sign(s.PeerName) },
		"has expired":       func() (cert, key []byte) { return ca.SignUntil(s.PeerName, time.Now().Add(-time.Minute)) },
	} {
		cert, key := sign()
		servertest.WriteFile(t, s.PeerCert, string(cert))
		servertest.WriteFile(t, s.PeerKey, string(key))
		for range 3 {
			d.pollAndLog("peer_cert", d.files["peer_cert"])
		}
		_, err := Open(s, log)
		if own, _ := d.Peers.Current(); own != old || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: replaced %v, at a start %v", want, own != old, err)
		}
	}
}

func TestMissingCertificateNamesItsSetting(t *testing.T) {
	s := settings.Default()
	s.TLSCert, s.TLSKey = "nowhere", "nowhere"
	if _, err := Open(s, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "--tls-cert: open nowhere") {
		t.Error(err)
	}
}
