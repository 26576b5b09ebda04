package node

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const usageRules = `
blocked: [{client: alice, route: POST /a}, {client: bob}]
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 3, window: 24h}
clients:
  acme: {rules: [{name: contract, priority: 1, algorithm: token_bucket, limit: 9, window: 1h}]}
`

func expectUsed(t *testing.T, n *Node, req limit.Request, used int64) {
	t.Helper()
	usage, err := n.Usage(t.Context(), req)
	if err != nil || len(usage.Limits) != 1 || usage.Limits[0].Used != used {
		t.Errorf("%s: %+v, %v; want one limit with %d used", n.Name(), usage, err, used)
	}
}

func TestUsageComesFromTheOwner(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, usageRules))
		defer stop(t, nodes...)
		alice := limit.Request{Key: "alice", Cost: 3}
		check(t, nodes[0], alice)
		for _, n := range nodes {
			expectUsed(t, n, alice, 3)
		}
		time.Sleep(status.Step)
		if top := nodes[0].Status(t.Context()); len(top.Refused) > 0 || top.Rules[0].Counts != (status.Counts{Allowed: 1}) {
			t.Errorf("usage was counted: %+v", top.Top)
		}

		for _, n := range nodes {
			check(t, n, alice) // the node caches the denial
		}
		if _, err := nodes[0].Refund(t.Context(), limit.Request{Key: "alice", Cost: 2}); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			expectUsed(t, n, alice, 1)
		}

		at, _ := nodes[0].Locate(t.Context(), alice)
		for i, n := range nodes {
			if n.id() == at.Owner {
				m.isolate(i)
				expectUnknownUsage(t, nodes[(i+1)%len(nodes)], alice)
				m.heal(i)
			}
		}
	})
}

func expectUnknownUsage(t *testing.T, n *Node, req limit.Request) {
	t.Helper()
	if usage, err := n.Usage(t.Context(), req); err == nil || respond.ProblemOf(err).Status != http.StatusServiceUnavailable {
		t.Errorf("without the owner: %+v, %v", usage, err)
	}
	// The search may outlast the failover. The lookup then has the replica's figures.
	found, err := n.Lookup(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	l := found.Limits[0]
	isUnknown := found.Incomplete && l.State == status.LimitUnavailable && l.Remaining == 0
	if !isUnknown && l.Used != 1 {
		t.Errorf("a lookup without the owner: %+v, %v", found, err)
	}
}

func TestUsageWithoutTheOwnerOfAnotherTier(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const tier = "  %s: [{name: hourly, algorithm: sliding_window_log, limit: 3, window: 1h}]\n" // tiers would share a quota
		text := "tiers:\n" + fmt.Sprintf(tier, "default")
		for i := range 50 { // so many that each node owns a counter
			text += fmt.Sprintf(tier, fmt.Sprint("tier-", i))
		}
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, text))
		defer stop(t, nodes...)
		req := limit.Request{Key: ownedBy(t, nodes[0], "default", "node-0")}
		m.isolate(2)
		defer m.heal(2)
		usage, err := nodes[0].Usage(t.Context(), req)
		if err != nil || !usage.Incomplete || len(usage.Limits) != 1 || len(usage.OtherTiers) > 0 {
			t.Errorf("got %+v, %v", usage, err)
		}
	})
}

func TestUsageHasOneLimitForBothNames(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, parseRules(t, usageRules))
		cfg.Names = rules.BothNames
		n := start(t, cfg)
		defer stop(t, n)
		secret := limit.Request{Key: "carol", Secret: true}
		check(t, n, limit.Request{Key: "carol"})
		check(t, n, secret)
		expectUsed(t, n, secret, 2)
	})
}

func TestLookupShowsBlocksAndOwnRules(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, parseRules(t, usageRules))[0]
		defer stop(t, n)
		found, err := n.Lookup(t.Context(), limit.Request{Key: "alice"})
		alice, acme := keyname.Hide("alice"), keyname.Hide("acme")
		if err != nil || found.HiddenName != alice || len(found.Blocks) != 1 || found.Blocks[0] != (status.Block{Client: alice, Route: "POST /a", Entry: "client=" + alice + "&route=POST /a", Source: "rule_file", ETag: found.Blocks[0].ETag, Subject: status.SubjectOf(alice, "", "")}) {
			t.Errorf("a block on one route: %+v, %v", found, err)
		}
		found, err = n.Lookup(t.Context(), limit.Request{Key: "acme"})
		if err != nil || found.Entry != acme || len(found.Limits) != 1 || !found.Limits[0].Own {
			t.Errorf("a client's own rule: %+v, %v", found, err)
		}
		want := map[string]string{"/contract": acme}
		for _, r := range n.Status(t.Context()).Rules {
			if r.Clients != want[r.Rule] {
				t.Errorf("the status has the clients %q for %s", r.Clients, r.Rule)
			}
		}
	})
}
