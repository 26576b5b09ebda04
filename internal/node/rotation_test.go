package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/limit"
)

var oldSecret, newSecret = []byte("a secret of the cluster"), []byte("the secret that comes after it")

// stages are what every node is given, one after the other.
var stages = [][][]byte{{oldSecret}, {newSecret, oldSecret}, {newSecret}}

// lastWords is how long the secrets of a member that has left still count.
const lastWords = 5 * time.Second

// used returns the token of the secret that a node uses.
func used(n *Node) string { return n.roster.Token() }

// A cluster changes its secret, one node after the other, while it is asked without a pause. Nobody gets
// more than the limit, each check is answered by an owner, and nobody loses sight of another.
func TestRotation(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, "tiers: {default: [{name: day, algorithm: fixed_window, limit: 100, window: 24h}]}"))
		const keys = 90
		asked, admitted := 0, 0
		ask := func(times int) {
			for range times {
				v := check(t, nodes[asked%3], limit.Request{Key: fmt.Sprint("key-", asked/3%keys)})
				if v.Source == limit.SourceFallback {
					t.Errorf("check %d has no owner's answer", asked)
				}
				if asked++; v.Allowed {
					admitted++
				}
				time.Sleep(time.Millisecond)
			}
		}
		for _, secrets := range stages {
			for _, n := range nodes {
				if err := n.UseSecrets(secrets...); err != nil {
					t.Fatal(err)
				}
				ask(700)
				if !agree(nodes) {
					t.Fatalf("%s sees %v", n.Name(), n.Members())
				}
			}
			time.Sleep(time.Minute)
			for _, n := range nodes {
				if want := trust.Derive(secrets[0]).Token; used(n) != want {
					t.Errorf("%s uses %v, want %v", n.Name(), used(n), want)
				}
			}
		}
		if ask(102*keys - asked); admitted != 100*keys {
			t.Errorf("admitted %d, want %d", admitted, 100*keys)
		}
		stop(t, nodes...)
	})
}

// Nodes are restarted with a new secret above the old one, and then without the old one: each finds the
// others, and places counters as they do. None has a disk.
func TestRotationByRestarts(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m, set := newMemory(), parseRules(t, "tiers: {default: [{name: day, algorithm: fixed_window, limit: 100, window: 24h}]}")
		nodes := cluster(t, m, 3, set)
		admitted := 0
		ask := func(times int) {
			for i := range times {
				if check(t, nodes[i%3], limit.Request{Key: "k"}).Allowed {
					admitted++
				}
			}
		}
		ask(60)
		born := nodes[0].roster.Birth()
		for _, secrets := range stages[1:] {
			for i := range nodes {
				stop(t, nodes[i])
				cfg := m.config(t, i, set)
				cfg.Secrets, cfg.Join = secrets, []string{host((i+1)%3) + ":7703"}
				nodes[i] = start(t, cfg)
				settle(t, nodes...)
				ask(3)
			}
			time.Sleep(lastWords)
			for _, n := range nodes {
				if used(n) != trust.Derive(newSecret).Token {
					t.Errorf("%s still uses the old secret", n.Name())
				}
			}
		}
		expectBirth(t, born, nodes...)
		if ask(100); admitted != 100 {
			t.Errorf("admitted %d, want 100", admitted)
		}
		stop(t, nodes...)
	})
}

// Who takes the old secret away before all have the new one does not lose those that lack it.
func TestHastyRotation(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		log, m := new(logged), newMemory()
		cfg := m.config(t, 0, nil)
		cfg.Logger = log.logger()
		nodes := []*Node{start(t, cfg), start(t, m.config(t, 1, nil)), start(t, m.config(t, 2, nil))}
		settle(t, nodes...)
		for _, n := range nodes[:2] {
			if err := n.UseSecrets(stages[2]...); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if !agree(nodes) || log.count("taken away too early") != 1 {
			t.Errorf("%v; told %d times", nodes[0].Members(), log.count("taken away too early"))
		}
		if err := nodes[2].UseSecrets(stages[1]...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if !agree(nodes) || slices.ContainsFunc(nodes, func(n *Node) bool { return used(n) != trust.Derive(newSecret).Token }) {
			t.Errorf("not all use the new secret: %v", nodes[0].Members())
		}
		if nodes[0].roster.Admits(trust.Derive(oldSecret).Token) {
			t.Error("the old secret is still accepted")
		}
		stop(t, nodes...)
	})
}

// A node that is cut off misses the first step. The others go on to the new secret, and take the old one
// again when it is back.
func TestRotationBesideAPartition(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := cluster(t, m, 3, nil)
		m.isolate(2)
		for _, n := range nodes[:2] {
			if err := n.UseSecrets(stages[1]...); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if used(nodes[0]) != trust.Derive(newSecret).Token {
			t.Error("a member that is dead keeps the others from the new secret")
		}
		m.heal(2)
		settle(t, nodes...)
		time.Sleep(time.Minute)
		if !agree(nodes) || slices.ContainsFunc(nodes, func(n *Node) bool { return used(n) != trust.Derive(oldSecret).Token }) {
			t.Errorf("not all use the old secret: %v", nodes[0].Members())
		}
		stop(t, nodes...)
	})
}

// A member that leaves has to understand the last answers: it counts for a moment longer.
func TestWhoHasLeftStillCounts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, nil)
		if err := nodes[0].UseSecrets(stages[1]...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // nothing changes meanwhile
		if err := nodes[1].Leave(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(lastWords - time.Second)
		if used(nodes[0]) != trust.Derive(oldSecret).Token {
			t.Error("the new secret is used at once")
		}
		time.Sleep(2 * time.Second)
		if used(nodes[0]) != trust.Derive(newSecret).Token {
			t.Error("the old secret is used for ever")
		}
		stop(t, nodes[0])
	})
}
