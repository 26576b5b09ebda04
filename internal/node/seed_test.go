package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

var anotherBirth = live.Birth{Seed: 7, NamingKey: [16]byte{1, 2, 3}}

// bornWith has a node remember a cluster that began with another secret.
func bornWith(t *testing.T, cfg *Config, b live.Birth) {
	t.Helper()
	cfg.DataDir = t.TempDir()
	if err := b.Save(cfg.DataDir); err != nil {
		t.Fatal(err)
	}
}

// showSeed makes the view of a single node show a seed, to which AdoptSeed then moves the node.
func showSeed(t *testing.T, n *Node, seed uint64) {
	t.Helper()
	if err := n.roster.Gossip().Update(func(m *membership.Member) { m.Seed = seed }); err != nil {
		t.Error(err)
	}
	awaitBriefly(t, "the view shows the seed", func() bool { return n.Members()[0].Seed == seed })
}

// expectBirth checks that all nodes place counters as the cluster does, and know its record.
func expectBirth(t *testing.T, want live.Birth, nodes ...*Node) {
	t.Helper()
	time.Sleep(2 * time.Second) // they look for it each second
	for _, n := range nodes {
		if key, ok := n.cluster.NamingKey(); uint64(n.seed.Load()) != want.Seed || !ok || key != want.NamingKey {
			t.Errorf("%s: seed %x, naming key %x (%v); want %+v", n.Name(), n.seed.Load(), key, ok, want)
		}
	}
}

// A cluster keeps its birth record while its secret changes, and nodes without a disk take it over.
func TestPlaceOutlivesTheSecret(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		configs := lasting(t, m, 3, parseRules(t, handoverRules))
		configs[2].DataDir = ""
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		born := nodes[0].roster.Birth()
		expectBirth(t, born, nodes...)
		useUp(t, nodes)
		stopAll(t, nodes...)
		for i := range configs {
			configs[i].Secrets = [][]byte{[]byte("the secret that comes after it")}
		}
		nodes = startAll(t, configs...)
		settle(t, nodes...)
		expectBirth(t, born, nodes...)
		expectUsedUp(t, nodes)
		stopAll(t, nodes...)
	})
}

// A node that comes back from another cluster places its counters as this one does, those on its disk
// as well.
func TestReturnFromAnotherCluster(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, handoverRules)
		cfg := m.config(t, 2, set)
		cfg.Join = nil
		bornWith(t, &cfg, anotherBirth)
		away := start(t, cfg)
		expectBirth(t, anotherBirth, away)
		useUp(t, []*Node{away})
		stop(t, away)

		nodes := cluster(t, m, 2, set)
		cfg.Join = []string{host(0)}
		nodes = append(nodes, start(t, cfg))
		settle(t, nodes...)
		expectBirth(t, nodes[0].roster.Birth(), nodes...)
		expectUsedUp(t, nodes)
		stop(t, nodes...)
	})
}

// Two clusters that do not know each other meet by a node that joins both. The smaller one goes over to
// the larger, with its counters, and no counter lies at two places.
func TestClustersThatMeet(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	for _, disks := range []bool{false, true} {
		for _, counted := range []string{"smaller", "larger"} {
			t.Run(fmt.Sprintf("the %s has counted, disks %v", counted, disks), func(t *testing.T) {
				t.Parallel()
				bubble.Test(t, func(t *testing.T) {
					s := twoClusters(t, parseRules(t, handoverRules), 2, func(cfg *Config) {
						if disks && cfg.DataDir == "" {
							cfg.DataDir = t.TempDir()
						}
					})
					useUp(t, map[string][]*Node{"smaller": s.smaller, "larger": s.larger}[counted])
					nodes := s.meet(t)
					expectUsedUp(t, nodes)
					stop(t, nodes...)
				})
			})
		}
	}
}

// A node that owns nothing stays in its cluster, and ready, while it sees no owner.
func TestForwarderKeepsItsCluster(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, handoverRules)
		first := m.config(t, 0, set)
		bornWith(t, &first, anotherBirth)
		owner := start(t, first)
		cfg := m.config(t, 1, set)
		cfg.Forwarder = true
		n := start(t, cfg)
		defer stop(t, n)
		awaitServing(t, n, 10*time.Second)
		expectBirth(t, anotherBirth, n)
		owner.close(t.Context()) // without leaving
		time.Sleep(time.Minute)
		if err := n.whyNotReady(); err != nil {
			t.Errorf("without an owner: %v", err)
		}
		expectBirth(t, anotherBirth, n)
	})
}
