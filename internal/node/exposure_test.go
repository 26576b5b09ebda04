package node

import (
	"errors"
	"log"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestPortsBeyondLoopbackNeedASecret(t *testing.T) {
	for name, tt := range map[string]struct {
		cfg   Config
		field string // empty: valid
	}{
		"peer":          {Config{Peer: "10.0.0.1:7702"}, "peer"},
		"gossip":        {Config{Gossip: "10.0.0.1:7703"}, "gossip"},
		"every address": {Config{Gossip: ":7703", Advertise: "127.0.0.1"}, "gossip"},
		"a name":        {Config{Peer: "app-1:7702"}, "peer"},
		"loopback":      {Config{Peer: "[::1]:7702", Gossip: "localhost:7703"}, ""},
		"defaults":      {Config{}, ""},
		"no ports":      {Config{Peer: "10.0.0.1:7702", NoPorts: true}, ""},
		"secret":        {Config{Peer: "10.0.0.1:7702", Secret: []byte("a secret of the cluster")}, ""},
	} {
		tt.cfg.Name = "node"
		err := tt.cfg.Validate()
		if tt.field == "" {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		wrong, ok := errors.AsType[*ConfigError](err)
		if !ok || wrong.Field != tt.field || !strings.Contains(err.Error(), "needs a secret") {
			t.Errorf("%s: got %v, want that %s needs a secret", name, err, tt.field)
		}
	}
}

func TestNodeThatJoinsOtherMachinesWithoutASecretIsNeverReady(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Config){
		"an address":         func(c *Config) { c.Join = []string{"10.0.0.2"} },
		"a name":             func(c *Config) { c.Join = []string{"peers"} },
		"a name without IPs": func(c *Config) { c.Join = []string{"absent"} },
		"partly on loopback": func(c *Config) { c.Join = []string{"127.0.0.2", "10.0.0.2"} },
		"expect 1":           func(c *Config) { c.Join, c.Expect = []string{"peers"}, 1 },
		"advertise":          func(c *Config) { c.Join, c.Advertise = []string{"peers"}, "10.0.0.1" },
		"forwarder":          func(c *Config) { c.Join, c.Forwarder = []string{"peers"}, true },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var out logged
				cfg := newMemory().config(t, 0, tiers(t, 10, 20, 30))
				removeSecret(&cfg)
				cfg.Lookup, cfg.Logger = lookupPeers, out.logger()
				change(&cfg)
				n := start(t, cfg)
				defer stop(t, n)
				time.Sleep(3 * time.Minute)
				for _, err := range []error{n.Ready(), n.Serving(), n.Begin(t.Context())} {
					if !errors.Is(err, ErrKeptOut) || err.Error() != joining.NoSecret {
						t.Errorf("got %v, want that the secret is missing", err)
					}
				}
				if tried := n.roster.Search().Errors; len(tried) > 0 {
					t.Errorf("the node has called %v", tried)
				}
				if out.count(joining.NoSecret) != 1 {
					t.Errorf("the log has:\n%s", &out.text)
				}
			})
		})
	}
}

// This test is not parallel, because it replaces the default logger.
func TestMissingSecretIsLoggedWithoutALogger(t *testing.T) {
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
		removeSecret(&cfg)
		cfg.Join = []string{"10.0.0.2"}
		stop(t, start(t, cfg))
	})
	if out.count(joining.NoSecret) != 1 || out.count("\n") != 1 {
		t.Errorf("the default logger got:\n%s", &out.text)
	}
}
