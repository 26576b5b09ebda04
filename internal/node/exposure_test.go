package node

import (
	"log"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const exposedText = "this node has no secret"

func TestExposedNodeWarns(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*Config)
		ports  string // empty: no warning
	}{
		"both ports": {func(*Config) {}, "(peer 10.0.0.1:7702, gossip 10.0.0.1:7703)"},
		"peer":       {func(c *Config) { c.Gossip = "127.0.0.1:7703" }, "(peer 10.0.0.1:7702)"},
		"gossip":     {func(c *Config) { c.Peer = "[::1]:7702" }, "(gossip 10.0.0.1:7703)"},
		"loopback":   {func(c *Config) { c.Peer, c.Gossip = "", "" }, ""},
		"no ports":   {func(c *Config) { c.NoPorts = true }, ""},
		"on purpose": {func(c *Config) { c.SecretOptional = true }, ""},
		"secret":     {func(c *Config) { c.Secrets = [][]byte{[]byte("a secret of the cluster")} }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var out logged
				cfg := newMemory().config(t, 0, tiers(t, 10, 20, 30))
				cfg.Secrets, cfg.SecretOptional, cfg.Logger = nil, false, out.logger()
				tt.change(&cfg)
				n := start(t, cfg)
				defer stop(t, n)
				warnings, problems := n.Warnings(), n.Status(t.Context()).Problems
				want := min(len(tt.ports), 1)
				if len(warnings) != want || len(problems) != want || out.count(exposedText) != want {
					t.Fatalf("want %d warnings; got %q, the problems %+v and the log:\n%s", want, warnings, problems, &out.text)
				}
				if want > 0 && !strings.Contains(warnings[0], tt.ports) {
					t.Errorf("%q does not name %s", warnings[0], tt.ports)
				}
			})
		})
	}
}

// This test is not parallel, because it replaces the default logger.
func TestExposedNodeWarnsWithoutALogger(t *testing.T) {
	var out logged
	before, flags := slog.Default(), log.Flags()
	slog.SetDefault(out.logger())
	defer func() {
		slog.SetDefault(before)
		log.SetOutput(os.Stderr)
		log.SetFlags(flags)
	}()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, nil)
		cfg.Secrets, cfg.SecretOptional = nil, false
		stop(t, start(t, cfg))
	})
	if out.count(exposedText) != 1 || out.count("\n") != 1 {
		t.Errorf("the default logger got:\n%s", &out.text)
	}
}
