package node

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ring"
)

// lasting is the configurations of n nodes with data directories, each of which joins all.
func lasting(t *testing.T, m *memory, n int, set *rules.Set) []Config {
	t.Helper()
	var join []string
	for i := range n {
		join = append(join, host(i)+":7703")
	}
	configs := make([]Config, n)
	for i := range configs {
		configs[i] = m.config(t, i, set)
		configs[i].Join, configs[i].DataDir = join, t.TempDir()
	}
	return configs
}

// startAll starts nodes at the same time.
func startAll(t *testing.T, configs ...Config) []*Node {
	t.Helper()
	nodes := make([]*Node, len(configs))
	var all sync.WaitGroup
	for i, cfg := range configs {
		all.Go(func() {
			var err error
			if nodes[i], err = launch(t.Context(), cfg); err != nil {
				t.Errorf("%s: %v", cfg.Name, err)
			}
		})
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return nodes
}

// stopAll ends nodes at the same time.
func stopAll(t *testing.T, nodes ...*Node) {
	t.Helper()
	leaveAll(t, nodes...)
	time.Sleep(lingering)
}

// awaitServing waits until a node serves.
func awaitServing(t *testing.T, n *Node, atMost time.Duration) {
	t.Helper()
	for end := time.Now().Add(atMost); n.whyNotServing() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s does not serve after %v: %v", n.Name(), atMost, n.whyNotServing())
		}
	}
}

// saysWhy checks what a node says that does not serve.
func saysWhy(t *testing.T, n *Node, ready bool, why string) {
	t.Helper()
	if err := n.whyNotServing(); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("%s: serving: %v, want %q", n.Name(), err, why)
	}
	if err := n.whyNotReady(); (err == nil) != ready {
		t.Errorf("%s: ready: %v, want %v", n.Name(), err, ready)
	}
}

// shareOf is how many more checks a node admits without an owner.
func shareOf(t *testing.T, n *Node, req limit.Request) (share int) {
	t.Helper()
	for check(t, n, req).Allowed {
		share++
	}
	return share
}

func TestUsedStaysUsedWhenAllStop(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemoryWithRing(longtest.Size(smallRing, ring.Defaults()))
		configs := lasting(t, m, 3, parseRules(t, handoverRules))
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		useUp(t, nodes)
		for range 2 {
			stopAll(t, nodes...)
			time.Sleep(10 * time.Minute)
			nodes = startAll(t, configs...)
			settle(t, nodes...)
			expectUsedUp(t, nodes)
		}
		stopAll(t, nodes...)
	})
}

// A node that restarts while the others are gone knows what it has counted, and that the others
// have counted as well. So it admits its part of what is not used up, until one of them is back.
func TestOneOfThreeRestarts(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		configs := lasting(t, m, 3, parseRules(t, handoverRules))
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		time.Sleep(2 * time.Second) // they remember each other
		used := ownedBy(t, nodes[0], "bucket", "node-0")
		for check(t, nodes[0], limit.Request{Key: used, Tier: "bucket"}).Allowed {
		}
		stopAll(t, nodes...)

		early := start(t, configs[0])
		saysWhy(t, early, false, "looking for members")
		time.Sleep(time.Minute)
		saysWhy(t, early, true, "sharing: 1/3 of each limit until members are found: waiting for node-1, node-2 (1 of 3 are here)")
		if n := shareOf(t, early, limit.Request{Key: used, Tier: "bucket"}); n != 0 {
			t.Errorf("%d of a limit are admitted that its own disk knows to be used up", n)
		}
		if n := shareOf(t, early, limit.Request{Key: "new", Tier: "bucket"}); n != 50/3 {
			t.Errorf("%d of 50 are admitted, want a third", n)
		}
		late := start(t, configs[1])
		awaitServing(t, early, 15*time.Second)
		awaitServing(t, late, 15*time.Second)
		if check(t, late, limit.Request{Key: used, Tier: "bucket"}).Allowed {
			t.Error("what was used up is admitted again")
		}
		stopAll(t, early, late)
	})
}

// Nodes that find each other late, for their names are not resolved before, begin one cluster.
func TestNodesThatFindEachOtherLateBeginOnce(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		configs := lasting(t, m, 5, parseRules(t, handoverRules))
		for i := range configs {
			configs[i].Expect = 5
			m.isolate(i)
		}
		nodes := startAll(t, configs...)
		time.Sleep(time.Minute)
		admitted := 0
		for _, n := range nodes {
			saysWhy(t, n, true, "sharing: 1/5 of each limit")
			admitted += shareOf(t, n, limit.Request{Key: "k", Tier: "bucket"})
		}
		if admitted != 50 {
			t.Errorf("five that share admit %d of 50", admitted)
		}
		for i := range configs {
			m.heal(i)
		}
		for _, n := range nodes {
			awaitServing(t, n, time.Minute)
		}
		settle(t, nodes...)
		useUp(t, nodes)
		expectUsedUp(t, nodes) // two beginnings would each have admitted all
		stopAll(t, nodes...)
	})
}

func TestBegin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, handoverRules)
		cfg := m.config(t, 0, set)
		cfg.Expect, cfg.JoinTimeout = 3, time.Second
		first := start(t, cfg)
		saysWhy(t, first, false, "waiting for more nodes (1 of 3 are here)")
		if err := first.Begin(t.Context()); err != nil || first.whyNotServing() != nil || first.whyNotReady() != nil {
			t.Errorf("begins: %v, %v", err, first.whyNotServing())
		}
		second := start(t, m.config(t, 1, set))
		for _, n := range []*Node{first, second} {
			if err := n.Begin(t.Context()); !errors.Is(err, ErrServing) {
				t.Errorf("%s, when both serve: %v", n.Name(), err)
			}
		}
		stop(t, first, second)
	})
}

func TestForwarderAlone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 1, parseRules(t, handoverRules))
		cfg.Forwarder = true
		n := start(t, cfg)
		saysWhy(t, n, false, "looking for members: 10.0.0.1:7703")
		if err := n.Begin(t.Context()); err == nil {
			t.Error("it begins, and owns nothing")
		}
		stop(t, n)
	})
}

// A node whose peer port is shut owns nothing, from the start or from when that happens: the others
// go on without it, and it asks them.
func TestUnreached(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, handoverRules)
		nodes := cluster(t, m, 2, set)
		useUp(t, nodes)
		m.shutPort(2)
		late := start(t, m.config(t, 2, set))
		saysWhy(t, late, false, "nobody reaches 10.0.0.3:7702")
		expectUsedUp(t, append(nodes, late))
		m.openPort(2)
		awaitServing(t, late, 5*time.Second)
		nodes = append(nodes, late)
		settle(t, nodes...)
		expectUsedUp(t, nodes)

		time.Sleep(10 * time.Second)
		m.shutPort(2)
		time.Sleep(4 * time.Second)
		if err := late.whyNotReady(); err != nil {
			t.Errorf("it gives up at the first attempts, which lost packets may spoil: %v", err)
		}
		time.Sleep(11 * time.Second)
		saysWhy(t, late, false, "nobody reaches 10.0.0.3:7702")
		expectUsedUp(t, nodes)
		m.openPort(2)
		awaitServing(t, late, 5*time.Second)
		expectUsedUp(t, nodes)
		stop(t, nodes...)
	})
}

// A node that leaves while it looks for members does not serve for a moment.
func TestLeaveWhileLooking(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 1, nil)
		cfg.JoinTimeout = time.Second
		n := start(t, cfg)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := n.Leave(ctx); err != nil {
			t.Error(err)
		}
		if n.table.Stats().Holding > 0 {
			t.Error("it held partitions")
		}
		time.Sleep(lingering)
	})
}
