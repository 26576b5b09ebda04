package nodeconfig

import (
	"log/slog"
	"testing"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

func configOf(t *testing.T, environ ...string) node.Config {
	t.Helper()
	s := settings.Default()
	if _, err := s.LoadEmbedded(environ); err != nil {
		t.Fatal(err)
	}
	in, err := Read(s, Options{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return in.Config()
}

func TestTheNodeChoosesWhatNoSettingGives(t *testing.T) {
	cfg := configOf(t, "RINGLIMIT_JOIN=peers", "RINGLIMIT_SECRET=0123456789abcdef")
	if cfg.Peer != "" || cfg.Gossip != "" || cfg.SplitWait != 0 || len(cfg.Secrets) != 1 {
		t.Errorf("peer %q, gossip %q, split wait %v, %d secrets", cfg.Peer, cfg.Gossip, cfg.SplitWait, len(cfg.Secrets))
	}
}

func TestASettingCountsEvenIfItEqualsTheDefault(t *testing.T) {
	cfg := configOf(t, "RINGLIMIT_JOIN=peers", "RINGLIMIT_PEER=127.0.0.1:7702", "RINGLIMIT_GOSSIP=127.0.0.1:7703", "RINGLIMIT_SPLIT_WAIT=60s")
	if cfg.Peer != "127.0.0.1:7702" || cfg.Gossip != "127.0.0.1:7703" || cfg.SplitWait != node.DefaultSplitWait {
		t.Errorf("peer %q, gossip %q, split wait %v", cfg.Peer, cfg.Gossip, cfg.SplitWait)
	}
}
