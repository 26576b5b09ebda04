package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

const leasedLimit = 5000

func leaseRules() *rulestest.Set {
	total := rules.Rule{Name: "total", Algorithm: limit.FixedWindow, Limit: leasedLimit, Window: 100_000 * time.Hour}
	small := rules.Rule{Name: "small", By: []string{"attribute org"}, Algorithm: limit.FixedWindow, Limit: 300, Window: 100_000 * time.Hour}
	return rulestest.MustNew(rules.Tier("default", total, small))
}

func borrowing(t *testing.T, m *memory, i int) *Node {
	cfg := m.config(t, i, leaseRules())
	cfg.Leases = true
	return start(t, cfg)
}

// tally counts verdicts.
type tally struct{ admitted, leased int }

// ask checks at each node every millisecond, so many times.
func (c *tally) ask(t *testing.T, nodes []*Node, req limit.Request, times int) {
	for range times {
		for _, n := range nodes {
			v := check(t, n, req)
			if v.Allowed && verdicts.ByOwner(v.Source) {
				c.admitted++
			}
			if v.Source == limit.SourceLease {
				c.leased++
			}
		}
		time.Sleep(time.Millisecond)
	}
}

func TestLeases(t *testing.T) {
	t.Parallel()
	const lendable = leasedLimit / 50
	req := limit.Request{Key: "busy"}
	// without returns the nodes but for the owner, or one of the others.
	without := func(t *testing.T, nodes []*Node, owner bool) (rest []*Node, gone *Node) {
		at, _ := nodes[0].Locate(t.Context(), req)
		for _, n := range nodes {
			if gone == nil && (n.id() == at.Owner) == owner {
				gone = n
			} else {
				rest = append(rest, n)
			}
		}
		return rest, gone
	}
	for name, test := range map[string]struct {
		owner          bool
		end            func(*testing.T, *memory, *Node)
		missing, extra int
	}{
		"nothing happens":   {},
		"a gateway leaves":  {end: leaves},
		"the owner leaves":  {owner: true, end: leaves, missing: lendable},
		"a gateway crashes": {end: crashes, missing: lendable},
		"the owner crashes": {owner: true, end: crashes, missing: lendable, extra: leasedLimit / 100},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "the owner leaves" {
				longtest.Skip(t)
			}
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				nodes := []*Node{borrowing(t, m, 0), borrowing(t, m, 1), borrowing(t, m, 2)}
				settle(t, nodes...)
				time.Sleep(2 * time.Second) // until there are replicas
				var c tally
				if c.ask(t, nodes, req, 500); c.leased < 600 {
					t.Errorf("%d of 1,000 checks at other nodes than the owner were admitted by leases", c.leased)
				}
				if test.end != nil {
					var gone *Node
					nodes, gone = without(t, nodes, test.owner)
					test.end(t, m, gone)
					settle(t, nodes...)
				}
				defer stop(t, nodes...)
				c.ask(t, nodes, req, 2500)
				if c.admitted < leasedLimit-test.missing || c.admitted > leasedLimit+test.extra {
					t.Errorf("%d admitted, want %d less %d or plus %d", c.admitted, leasedLimit, test.missing, test.extra)
				}
			})
		})
	}
}

func leaves(t *testing.T, _ *memory, n *Node) { stop(t, n) }

func crashes(t *testing.T, m *memory, n *Node) {
	for i := range 3 {
		if hostOf(n.PeerAddr()) == host(i) {
			m.kill(i)
		}
	}
	time.Sleep(5 * time.Second)
	n.close(t.Context())
}

func TestARefusedRequestLeavesLeasesAsTheyWere(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := []*Node{borrowing(t, m, 0), borrowing(t, m, 1), borrowing(t, m, 2)}
		defer stop(t, nodes...)
		settle(t, nodes...)
		var c tally
		c.ask(t, nodes, limit.Request{Key: "busy", Attributes: map[string]string{"org": "a"}}, 600)
		borrowed := nodes[0].router.Leases() + nodes[1].router.Leases() + nodes[2].router.Leases()
		time.Sleep(2 * time.Second)
		if v := check(t, nodes[0], limit.Request{Key: "busy", Peek: true}); c.admitted != 300 || v.Remaining != leasedLimit-300 || borrowed != 2 {
			t.Errorf("%d admitted and %d left, with %d leases", c.admitted, v.Remaining, borrowed)
		}
	})
}

// Alice's counter is lent to two nodes when a reset without a tier arrives.
func TestAResetWithoutATierWorksWithLeases(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const lendable = leasedLimit / 50
	total := rules.Rule{Name: "total", Algorithm: limit.FixedWindow, Limit: leasedLimit, Window: 100_000 * time.Hour}
	set := rulestest.MustNew(rules.Tier("default"), rules.Tier("pro", total), rules.Tier("idle", total))
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		var nodes []*Node
		for i := range 3 {
			cfg := m.config(t, i, set)
			cfg.Leases = true
			nodes = append(nodes, start(t, cfg))
		}
		defer stop(t, nodes...)
		settle(t, nodes...)

		req := limit.Request{Key: "alice", Tier: "pro"}
		var before, after tally
		before.ask(t, nodes, req, 500)
		if leases := nodes[0].router.Leases() + nodes[1].router.Leases() + nodes[2].router.Leases(); leases != 2 {
			t.Errorf("%d leases before the reset, want 2", leases)
		}
		mustReset(t, nodes[0], limit.Request{Key: "alice"}, "")
		after.ask(t, nodes, req, 2000)

		if before.leased == 0 || after.leased == 0 {
			t.Errorf("leases allowed %d requests before the reset and %d after it, want some of each", before.leased, after.leased)
		}
		if after.admitted < leasedLimit-lendable || after.admitted > leasedLimit {
			t.Errorf("%d requests allowed after the reset, want %d to %d", after.admitted, leasedLimit-lendable, leasedLimit)
		}
	})
}
