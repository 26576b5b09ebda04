package peerrpc

import (
	"crypto/tls"
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// anybody is TLS that proves nothing, for both ends.
func anybody() *tls.Config {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	return &tls.Config{Certificates: s.TLS.Certificates, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
}

// Neither end falls back to plain text, whatever the other end announces.
func TestTLS(t *testing.T) {
	cfg := anybody()
	for what, tt := range map[string]struct {
		caller, owner *tls.Config
		refused       bool
	}{
		"both use it":         {caller: cfg, owner: cfg},
		"an owner without it": {caller: cfg, refused: true},
		"a caller without it": {owner: cfg, refused: true},
	} {
		bubble.Test(t, func(t *testing.T) {
			rule := tokens(t, 5)
			server := serverConfig("owner", knowing(rule))
			server.TLS = tt.owner
			n := newNetwork()
			serve(t, server, n.listen("owner:1"))
			pc := poolConfig(n.dial)
			pc.TLS = tt.caller
			pool := NewPool(pc)
			defer pool.Close()
			m := ownerMember
			peer := pool.peer(m)
			time.Sleep(time.Second)
			v, err := check(t.Context(), peer, callOf(rule, "k", 1), within(time.Second))
			if refused := errors.Is(err, forward.ErrUnreachable) || errors.Is(err, forward.ErrAbsent); refused != tt.refused || !refused && (err != nil || !v.Allowed) {
				t.Errorf("%s: %+v, %v", what, v, err)
			}
			if _, err := pool.List(t.Context(), m); (err != nil) != tt.refused {
				t.Errorf("%s: the list: %v", what, err)
			}
		})
	}
}
