package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/level"
)

const monthlyRules = `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 3, window: month}
`

// mixedCluster starts a node of the next release, and two nodes with the level of the previous release.
func mixedCluster(t *testing.T) []*Node {
	t.Helper()
	m, set := newMemory(), parseRules(t, monthlyRules)
	var nodes []*Node
	for i, announced := range []uint8{level.Minimum, level.Current + 1, level.Minimum} {
		cfg := m.config(t, i, set)
		cfg.Level = announced
		nodes = append(nodes, start(t, cfg))
	}
	settle(t, nodes...)
	return nodes
}

// clientsOfEachOwner returns a request for a counter of each node.
func clientsOfEachOwner(t *testing.T, nodes []*Node) (requests []limit.Request) {
	t.Helper()
	for _, owner := range nodes {
		requests = append(requests, limit.Request{Key: ownedBy(t, owner, "default", owner.id())})
	}
	return requests
}

func TestResetsWorkBesideAHigherLevel(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := mixedCluster(t)
		defer stop(t, nodes...)
		for _, req := range clientsOfEachOwner(t, nodes) {
			for _, asked := range nodes {
				denyEverywhere(t, nodes, req)
				mustReset(t, asked, req, "")
				for _, n := range nodes {
					if !check(t, n, req).Allowed {
						t.Fatalf("after a reset at %s, %s denies %s", asked.Name(), n.Name(), req.Key)
					}
				}
			}
		}
	})
}

// A replica merges to the higher count unless a mark says that units were refunded. So the refund survives the
// hand-over only if both levels keep the mark.
func TestRefundsLastBesideAHigherLevel(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for leaver := range 2 {
		bubble.Test(t, func(t *testing.T) {
			nodes := mixedCluster(t)
			requests := clientsOfEachOwner(t, nodes)
			for i, req := range requests {
				denyEverywhere(t, nodes, req)
				req.Cost = 2
				if _, err := nodes[(i+1)%len(nodes)].Refund(t.Context(), req); err != nil {
					t.Fatal(err)
				}
			}
			stop(t, nodes[leaver])
			stayers := []*Node{nodes[1-leaver], nodes[2]}
			defer stop(t, stayers...)
			for _, req := range requests {
				if v := check(t, stayers[0], req); !v.Allowed || v.Remaining != 1 {
					t.Errorf("after %s has left, %s gets %+v", nodes[leaver].Name(), req.Key, v)
				}
			}
		})
	}
}

func TestBillingDaysWorkBesideAHigherLevel(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := mixedCluster(t)
		defer stop(t, nodes...)
		const clients = 12 // enough for each node to own some
		for i := range clients {
			_, err := nodes[i%len(nodes)].PutClient(fmt.Sprint("c", i), []byte(`{"billing_day":17}`), live.Precondition{})
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		expectRenewal := func(nodes []*Node) {
			for i := range clients {
				for _, n := range nodes {
					v := check(t, n, limit.Request{Key: fmt.Sprint("c", i)})
					if renewal := time.Now().Add(v.ResetAfter).UTC().Round(time.Hour); renewal.Day() != 17 {
						t.Fatalf("at %s, the quota of c%d renews at %v", n.Name(), i, renewal)
					}
				}
			}
		}
		expectRenewal(nodes)
		stop(t, nodes[1]) // hands its counters to the lower level
		nodes = []*Node{nodes[0], nodes[2]}
		expectRenewal(nodes)
	})
}

// asOutdated makes a node announce the level of 0.8.0, and accept every level from there on, as that version does.
func asOutdated(cfg Config) Config {
	tune := cfg.TuneGossip
	cfg.TuneGossip = func(g *gossip.Config) {
		tune(g)
		g.Self.Level, g.MinLevel = level.Minimum-1, level.Minimum-1
	}
	return cfg
}

const upgradeAdvice = "upgrade through 0.9.0, or stop all nodes"

func expectAdvice(t *testing.T, n *Node, log *logged, outdated string) {
	t.Helper()
	if warnings := strings.Join(n.Warnings(), "\n"); !strings.Contains(warnings, upgradeAdvice) || !strings.Contains(warnings, outdated) {
		t.Errorf("the warnings are %q", warnings)
	}
	if log.count(upgradeAdvice) == 0 {
		t.Errorf("the log has:\n%s", &log.text)
	}
}

func TestAnOutdatedNodeIsTurnedAway(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, monthlyRules)
		var log logged
		cfg := m.config(t, 0, set)
		cfg.Logger = log.logger()
		member := start(t, cfg)
		req := limit.Request{Key: "alice"}
		denyEverywhere(t, []*Node{member}, req)

		outdated := start(t, asOutdated(m.config(t, 1, set)))
		defer stop(t, member, outdated)
		expectAdvice(t, member, &log, "node-1")
		if len(member.Members()) != 1 || len(outdated.Members()) != 1 || check(t, member, req).Allowed {
			t.Errorf("the members are %v and %v", member.Members(), outdated.Members())
		}
	})
}

// Two new nodes outnumber the outdated node, but a second cluster would give out every limit again.
func TestNodesWaitWhileAnOutdatedClusterServes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, monthlyRules)
		outdated := start(t, asOutdated(m.config(t, 0, set)))
		var log logged
		first, second := m.config(t, 1, set), m.config(t, 2, set)
		first.Logger = log.logger()
		second.Join = append(second.Join, first.Gossip)
		nodes := []*Node{start(t, first), start(t, second)}
		defer stop(t, nodes...)
		time.Sleep(time.Minute)
		for _, n := range nodes {
			saysWhy(t, n, false, upgradeAdvice)
		}
		expectAdvice(t, nodes[0], &log, "node-0")
		if members := outdated.Members(); len(members) != 1 {
			t.Errorf("the outdated node has the members %v", members)
		}

		stop(t, outdated)
		for _, n := range nodes {
			awaitServing(t, n, time.Minute)
		}
	})
}
