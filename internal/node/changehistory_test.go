package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const historyRules = "tiers: {default: [{name: daily, algorithm: fixed_window, limit: 5, window: day}]}"

// helpCustomers makes a change and a reset, and returns the history that they should leave.
func helpCustomers(t *testing.T, n *Node) []string {
	t.Helper()
	const ann = "ann at 10.0.0.7:5555"
	if _, err := n.PutClient("bob", []byte(`{"tier":"default"}`), live.Precondition{Author: ann}); err != nil {
		t.Fatal(err)
	}
	alice := limit.Request{Key: "alice"}
	check(t, n, alice)
	if _, err := n.ResetWith(t.Context(), backend.ResetRequest{Client: alice, Author: ann}); err != nil {
		t.Fatal(err)
	}
	return []string{
		"ann added an entry for the key " + keyname.Hide("bob") + ": tier default",
		"ann reset the limit daily of the key " + keyname.Hide("alice"),
	}
}

func wantHistory(t *testing.T, n *Node, want []string) {
	t.Helper()
	c := n.Status(t.Context())
	var got []string
	for _, item := range slices.Concat(c.History, c.Resets) {
		got = append(got, item.Sentence)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the history %q, want %q", n.Name(), got, want)
	}
}

func TestHistorySurvivesTheReplacementOfAllNodes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, historyRules)
		nodes := cluster(t, m, 2, set)
		want := helpCustomers(t, nodes[1])
		for i := 2; i < 4; i++ {
			stop(t, nodes[1])
			cfg := m.config(t, i, set)
			cfg.Join = []string{nodes[0].GossipAddr()}
			nodes = []*Node{start(t, cfg), nodes[0]}
			settle(t, nodes...)
		}
		wantHistory(t, nodes[0], want)
		stop(t, nodes...)
	})
}

func TestHistorySurvivesACrash(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 2, parseRules(t, historyRules))
		want := helpCustomers(t, nodes[1])
		time.Sleep(2500 * time.Millisecond)
		m.kill(1)
		wantHistory(t, nodes[0], want)
		nodes[1].close(t.Context())
		nodes[0].close(t.Context())
	})
}

func TestHistorySurvivesAFullStop(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		dir, set := t.TempDir(), parseRules(t, historyRules)
		startNode := func() *Node {
			cfg := newMemory().config(t, 0, set)
			cfg.DataDir = dir
			return start(t, cfg)
		}
		n := startNode()
		want := helpCustomers(t, n)
		stop(t, n)
		n = startNode()
		wantHistory(t, n, want)
		stop(t, n)
	})
}
