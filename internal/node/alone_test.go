package node

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// withoutPorts returns cfg with NoPorts, and fails the test if the node uses the network.
func withoutPorts(t *testing.T, cfg Config) Config {
	cfg.NoPorts = true
	cfg.Listen = func(_, address string) (net.Listener, error) {
		t.Errorf("the node listens on %s", address)
		return nil, net.ErrClosed
	}
	cfg.Dial = func(_ context.Context, address string) (net.Conn, error) {
		t.Errorf("the node connects to %q", address)
		return nil, net.ErrClosed
	}
	return cfg
}

func TestNodeWithoutPorts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var log logged
		cfg := withoutPorts(t, Config{Name: "app", Rules: holdRules(), Ring: smallRing, DataDir: t.TempDir(), Logger: log.logger()})
		began := time.Now()
		n := start(t, cfg)
		if took := time.Since(began); n.whyNotServing() != nil || took > 0 {
			t.Errorf("after %v, Serving() = %v", took, n.whyNotServing())
		}
		if n.PeerAddr() != "" || n.GossipAddr() != "" {
			t.Errorf("the node has the addresses %q and %q", n.PeerAddr(), n.GossipAddr())
		}

		ann, bob := limit.Request{Key: "ann", Tier: "llm"}, limit.Request{Key: "bob", Tier: "free"}
		reserve(t, n, ann)
		wantLeft(t, n, ann, "parallel 3+1; tokens 8000+2000; calls 99+0; ")
		written, err := n.PutLimits("free", []byte(`{"name":"all","algorithm":"fixed_window","limit":5,"window":"8760h"}`), live.Precondition{})
		if err != nil || written.Unconfirmed {
			t.Errorf("PutLimits() = %+v, %v", written, err)
		}
		check(t, n, bob)
		if _, err := n.Reset(t.Context(), bob, ""); err != nil {
			t.Error(err)
		}
		check(t, n, bob)
		var saved bytes.Buffer
		if err := n.Backups().Take(t.Context(), &saved); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Minute)
		if s := n.Status(t.Context()); len(s.Nodes) != 1 || len(s.Problems) > 0 {
			t.Errorf("the status has %d nodes and the problems %+v", len(s.Nodes), s.Problems)
		}
		began = time.Now()
		err = n.Leave(t.Context())
		if took := time.Since(began); err != nil || took > 100*time.Millisecond {
			t.Errorf("after %v, Leave() = %v", took, err)
		}

		cfg.Name = "renamed"
		n = start(t, cfg)
		wantLeft(t, n, bob, "all 4+0; ")
		cfg.DataDir = ""
		restored := start(t, cfg)
		if _, err := restored.Backups().Restore(t.Context(), &saved, backup.RestoreOptions{}); err != nil {
			t.Error(err)
		}
		wantLeft(t, restored, bob, "all 4+0; ")
		stop(t, n, restored)
		if log.count("level=WARN")+log.count("level=ERROR") > 0 {
			t.Errorf("the log has warnings:\n%s", &log.text)
		}
	})
}

func TestNodeWithoutPortsWaitsForNoFormerMember(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newReplicas(t, tiers(t, 10, 20, 30))
		time.Sleep(5 * time.Second)
		leaveAll(t, r.nodes...)

		var log logged
		cfg := withoutPorts(t, r.configs[1])
		cfg.Rules, cfg.Logger = tiers(t, 11, 20, 30), log.logger()
		n := start(t, cfg)
		if err := n.whyNotServing(); err != nil {
			t.Error(err)
		}
		if log.count("belongs to a member of a cluster") != 1 {
			t.Errorf("the log does not mention the cluster:\n%s", &log.text)
		}
		time.Sleep(2 * time.Second)
		hasLimit(t, n, "free", 11)
		stop(t, n)
	})
}

// onDefaultPorts returns the Config of a node that names no address, on the machine that m plays.
func onDefaultPorts(t *testing.T, m *memory, name string) Config {
	cfg := m.config(t, 0, tiers(t, 10, 20, 30))
	cfg.Name, cfg.Peer, cfg.Gossip = name, "", ""
	return cfg
}

func TestSecondProgramRunsAlone(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		first := start(t, onDefaultPorts(t, m, "first"))
		var log logged
		cfg := onDefaultPorts(t, m, "second")
		cfg.Logger = log.logger()
		second := start(t, cfg)
		if second.whyNotServing() != nil || second.GossipAddr() != "" || log.count("runs alone and no other node can join it") != 1 {
			t.Errorf("Serving() = %v, with gossip on %q and the log:\n%s", second.whyNotServing(), second.GossipAddr(), &log.text)
		}

		cfg = m.config(t, 1, nil)
		cfg.Join = []string{"127.0.0.1:7703"}
		joined := start(t, cfg)
		settle(t, first, joined)
		stop(t, first, second, joined)
	})
}

func TestBusyGossipPortIsNoErrorWithoutACluster(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	cfg := onDefaultPorts(t, newMemory(), "second")
	cfg.TuneGossip = func(g *gossip.Config) { g.Bind = busy.Addr().String() }
	n := start(t, cfg)
	if n.PeerAddr() != "" {
		t.Errorf("the node still listens on %s", n.PeerAddr())
	}
	leaveAll(t, n)
}

func TestBusyPortIsAnErrorForAClusterMember(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := newReplicas(t, tiers(t, 10, 20, 30))
		time.Sleep(5 * time.Second)
		leaveAll(t, r.nodes...)
		m := newMemory()
		first := start(t, onDefaultPorts(t, m, "first"))
		for name, change := range map[string]func(*Config){
			"peer":      func(c *Config) { c.Peer = "127.0.0.1:7702" },
			"gossip":    func(c *Config) { c.Gossip = "127.0.0.1:7713" },
			"advertise": func(c *Config) { c.Advertise = "127.0.0.1" },
			"join":      func(c *Config) { c.Join = []string{"127.0.0.1"} },
			"expect":    func(c *Config) { c.Expect = 1 },
			"forwarder": func(c *Config) { c.Forwarder = true },
			"region":    func(c *Config) { c.Region = newPlanet(t).config(0, nil).Region },
			"members":   func(c *Config) { c.DataDir = r.configs[0].DataDir },
		} {
			cfg := onDefaultPorts(t, m, "second")
			change(&cfg)
			_, err := launch(t.Context(), cfg)
			if failure, ok := errors.AsType[*ConfigError](err); !ok || failure.Field != "peer" {
				t.Errorf("with %s, launch() = %v, want an error about the peer port", name, err)
			}
		}
		stop(t, first)
	})
}
