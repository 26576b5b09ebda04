package node

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// setClock moves a new bubble's clock past the epoch of the versions of rules.
func setClock() { time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC))) }

// putConfirmed sets the limit of the default tier, and checks what the node says about the other nodes.
func putConfirmed(t *testing.T, n *Node, limit int, want live.Confirmation) {
	t.Helper()
	w, err := n.PutLimits("default", window(limit), live.Precondition{})
	if err != nil || w.Unconfirmed != want.Unconfirmed || !slices.Equal(w.UnreachedNodes, want.UnreachedNodes) {
		t.Errorf("limit %d at %s: %+v, %v; want %+v", limit, n.Name(), w.Confirmation, err, want)
	}
}

func TestAChangeIsActiveEverywhereWhenItReturns(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		setClock()
		nodes := cluster(t, newMemory(), 3, parseRules(t, eachAlgorithm))
		defer stop(t, nodes...)
		file := func(limit int) string {
			return fmt.Sprintf("tiers: {default: [{name: all, algorithm: fixed_window, limit: %d, window: 1h}]}", limit)
		}
		changes := []func(*Node, int) error{
			func(n *Node, limit int) error { putConfirmed(t, n, limit, live.Confirmation{}); return nil },
			func(n *Node, limit int) error { _, err := n.ConfigureRules(parseRules(t, file(limit))); return err },
		}
		for i, change := range changes {
			if err := change(nodes[i], 10+i); err != nil {
				t.Fatal(err)
			}
			for _, n := range nodes {
				hasLimit(t, n, "default", 10+i)
			}
		}
		if v := nodes[0].RulesSummary().Version; v != 2 {
			t.Errorf("two changes in a healthy cluster have made version %d", v)
		}
	})
}

func TestAChangeReportsWhoHasNotStoredIt(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		setClock()
		m := newMemory()
		nodes := cluster(t, m, 3, parseRules(t, eachAlgorithm))
		defer stop(t, nodes...)
		m.isolate(2)
		began := time.Now()
		putConfirmed(t, nodes[2], 1, live.Confirmation{Unconfirmed: true, UnreachedNodes: []string{"node-0", "node-1"}})
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the change waited for %v", took)
		}
		time.Sleep(15 * time.Second) // each side declares the other dead
		for limit := range 50 {
			putConfirmed(t, nodes[2], 100+limit, live.Confirmation{Unconfirmed: true})
		}
		putConfirmed(t, nodes[0], 2, live.Confirmation{})
		m.heal(2)
		converge(t, time.Minute, nodes...)
		hasLimit(t, nodes[2], "default", 2)
	})
}

func TestTheLastNodeConfirmsChangesAfterAScaleDown(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, parseRules(t, eachAlgorithm))
		defer stop(t, nodes[0])
		stop(t, nodes[1])
		time.Sleep(time.Second)
		putConfirmed(t, nodes[0], 1, live.Confirmation{Unconfirmed: true}) // the other node may be restarting
		time.Sleep(5 * time.Minute)
		putConfirmed(t, nodes[0], 2, live.Confirmation{})
	})
}

func TestAMemberWhoseDiskFailsDoesNotConfirm(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		first := start(t, m.config(t, 0, parseRules(t, eachAlgorithm)))
		cfg := m.config(t, 1, parseRules(t, eachAlgorithm))
		cfg.DataDir = t.TempDir()
		second := start(t, cfg)
		settle(t, first, second)

		obstacle := live.FileIn(cfg.DataDir).Path() + ".new"
		if err := os.MkdirAll(obstacle+"/full", 0o700); err != nil {
			t.Fatal(err)
		}
		putConfirmed(t, first, 77, live.Confirmation{Unconfirmed: true, UnreachedNodes: []string{"node-1"}})
		hasLimit(t, second, "default", 77)
		if err := os.RemoveAll(obstacle); err != nil {
			t.Fatal(err)
		}
		if c := first.ConfirmRules(); c.Unconfirmed || c.UnreachedNodes != nil {
			t.Errorf("after the disk has recovered: %+v", c)
		}
		stop(t, first)
		stop(t, second)

		second = start(t, cfg)
		hasLimit(t, second, "default", 77) // from its own disk
		stop(t, second)
	})
}

// BenchmarkAdminWrite measures a change of rules in a cluster of three nodes with data directories.
func BenchmarkAdminWrite(b *testing.B) {
	var nodes []*Node
	for i := range 3 {
		cfg := Config{Name: fmt.Sprint("node-", i), Rules: parseRules(b, benchRules), DataDir: b.TempDir()}
		nodes = append(nodes, onLoopback(b, cfg, nodes...))
	}
	defer leaveAll(b, nodes...)
	ctx, cancel := context.WithTimeout(b.Context(), 10*time.Second)
	defer cancel()
	for !agree(nodes) && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	var took []time.Duration
	for b.Loop() {
		began := time.Now()
		w, err := nodes[len(took)%3].PutLimits("pro", window(1+len(took)), live.Precondition{})
		if err != nil || w.Unconfirmed || len(w.UnreachedNodes) > 0 {
			b.Fatal(w.Confirmation, err)
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
}
