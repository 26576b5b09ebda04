package node

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// eavesdropper keeps what is said on the connections between nodes.
type eavesdropper struct {
	mu    sync.Mutex
	heard bytes.Buffer
}

func (e *eavesdropper) note(b []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.heard.Write(b)
}

func (e *eavesdropper) hears(what string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return bytes.Contains(e.heard.Bytes(), []byte(what))
}

type tapped struct {
	net.Conn
	by *eavesdropper
}

func (t tapped) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	t.by.note(b[:n])
	return n, err
}

func (t tapped) Write(b []byte) (int, error) {
	t.by.note(b)
	return t.Conn.Write(b)
}

// Who listens between nodes learns no client's key, no rule and no token: not from
// checks, nor from their copies, nor when counters move to another node.
func TestNobodyListens(t *testing.T) {
	t.Parallel()
	const key, rule = "sk_live_key_of_a_client", "rule-of-a-customer"
	const tlsRecord = "\x17\x03\x03" // begins encrypted data
	set := parseRules(t, "tiers: {default: [{name: "+rule+", algorithm: fixed_window, limit: 10, window: 24h}]}")
	for _, secrets := range [][][]byte{nil, {[]byte("a secret of the cluster")}} {
		bubble.Test(t, func(t *testing.T) {
			m, by := newMemory(), new(eavesdropper)
			tap := func(cfg Config) Config {
				if secrets == nil {
					removeSecret(&cfg)
				}
				dial := cfg.Dial
				cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					c, err := dial(ctx, address)
					if err != nil {
						return nil, err
					}
					return tapped{c, by}, nil
				}
				return cfg
			}
			nodes := []*Node{start(t, tap(m.config(t, 0, set))), start(t, tap(m.config(t, 1, set)))}
			settle(t, nodes...)
			for range 3 {
				for _, n := range nodes {
					check(t, n, limit.Request{Key: key})
				}
			}
			time.Sleep(time.Second)
			nodes = append(nodes, start(t, tap(m.config(t, 2, set))))
			settle(t, nodes...)
			token := roster.New(roster.Config{Secrets: secrets}).Token()
			if !by.hears(tlsRecord) {
				t.Errorf("with the secrets %q: no TLS is heard", secrets)
			}
			for _, what := range []string{key, rule, token} {
				if what != "" && by.hears(what) {
					t.Errorf("with the secrets %q: %q is heard", secrets, what)
				}
			}
			stop(t, nodes...)
		})
	}
}
