package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// replicas are nodes with data directories, which are restarted with other rules.
type replicas struct {
	t       *testing.T
	configs []Config
	nodes   []*Node
}

func newReplicas(t *testing.T, set *rules.Set) *replicas {
	r, m := &replicas{t: t}, newMemory()
	for i := range 3 {
		cfg := m.config(t, i, set)
		cfg.DataDir = t.TempDir()
		r.configs = append(r.configs, cfg)
		r.nodes = append(r.nodes, start(t, cfg))
	}
	settle(t, r.nodes...)
	return r
}

// restart stops a node, and starts it with these rules after a while.
func (r *replicas) restart(i int, set *rules.Set) {
	r.t.Helper()
	leaveAll(r.t, r.nodes[i])
	r.configs[i].Rules, r.configs[i].Boot = set, 0
	r.nodes[i] = start(r.t, r.configs[i])
	settle(r.t, r.nodes...)
}

// have waits until all nodes have these limits, by tier, and then for so long that nobody can be
// about to change them.
func (r *replicas) have(limits map[string]int) {
	r.t.Helper()
	for range 70 {
		if r.all(limits) {
			break
		}
		time.Sleep(time.Second)
	}
	time.Sleep(70 * time.Second)
	if !r.all(limits) {
		r.t.Errorf("not all nodes have the limits %v", limits)
	}
}

func (r *replicas) all(limits map[string]int) bool {
	for _, n := range r.nodes {
		for tier, limit := range limits {
			if body, _, _ := n.Limits(tier); !strings.Contains(string(body), fmt.Sprintf(`"limit":%d,`, limit)) {
				return false
			}
		}
	}
	return true
}

func hasFile(t *testing.T, n *Node, want string) {
	t.Helper()
	if state, waitsFor := n.rules.FileState(); state != want || len(waitsFor) > 0 {
		t.Errorf("the rule file of %s is %s, want %s; it waits for %q", n.Name(), state, want, waitsFor)
	}
}

// tiers are rules with a limit for each of three tiers.
func tiers(t *testing.T, free, paid, old int) *rules.Set {
	text := "tiers:\n"
	for name, limit := range map[string]int{"free": free, "paid": paid, "old": old} {
		if limit > 0 {
			text += fmt.Sprintf("  %s: [{name: all, algorithm: fixed_window, limit: %d, window: 1h}]\n", name, limit)
		}
	}
	return parseRules(t, text)
}

// New rules come with a rolling restart, as a chart delivers them: they take effect once all
// nodes have them, an old replica that restarts in between changes nothing, and a rollback is a
// change like any other. What was changed by API stays, unless they change that very tier.
func TestRulesThatComeWithARollingRestart(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		before, after := tiers(t, 10, 20, 30), tiers(t, 11, 20, 0)
		r := newReplicas(t, before)
		putLimits(t, r.nodes[0], "paid", window(99))
		if _, err := r.nodes[1].PutClient("vip", []byte(`{"tier":"paid"}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		converge(t, time.Second, r.nodes...)

		r.restart(0, after)
		r.restart(1, after)
		r.restart(2, before) // its new image cannot be pulled yet
		time.Sleep(2 * time.Minute)
		if state, waitsFor := r.nodes[0].rules.FileState(); !r.all(map[string]int{"free": 10}) || state != live.FileWaiting || !slices.Equal(waitsFor, []string{r.nodes[2].Name()}) {
			t.Errorf("the new rules are in force before all nodes have them; %s for %q", state, waitsFor)
		}
		r.restart(2, after)
		r.have(map[string]int{"free": 11})
		for _, n := range r.nodes {
			if _, _, ok := n.Limits("old"); ok {
				t.Errorf("%s still has the tier that is gone", n.Name())
			}
			hasFile(t, n, live.FileApplied)
		}

		for i := range r.nodes {
			r.restart(i, before)
		}
		r.have(map[string]int{"free": 10, "old": 30, "paid": 99}) // the last one by API
		if _, _, ok := r.nodes[0].Client("vip"); !ok {
			t.Error("a client is gone that no rule file has ever had")
		}
		for i := range r.nodes {
			r.restart(i, tiers(t, 10, 21, 30))
		}
		r.have(map[string]int{"paid": 21})
		stop(t, r.nodes...)
	})
}

// The same rules change on running nodes, one after the other: they are in force with the first,
// and who comes later, or restarts with the old ones, changes nothing.
func TestRulesThatChangeOnRunningNodes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		before, after := tiers(t, 10, 20, 30), tiers(t, 11, 20, 0)
		r := newReplicas(t, before)
		if made, err := r.nodes[0].ConfigureRules(after); err != nil || len(made) != 2 {
			t.Errorf("%v, %v", made, err)
		}
		converge(t, time.Second, r.nodes[0])
		time.Sleep(time.Second)
		if !r.all(map[string]int{"free": 11}) {
			t.Error("the changed tier is not in force")
		}
		putLimits(t, r.nodes[2], "free", window(12))
		r.restart(1, before)
		if made, err := r.nodes[1].ConfigureRules(after); err != nil || len(made) != 0 {
			t.Errorf("what was applied already was applied again: %v, %v", made, err)
		}
		if _, err := r.nodes[2].ConfigureRules(nil); err != nil {
			t.Error(err)
		}
		hasFile(t, r.nodes[2], live.FileBroken)
		r.have(map[string]int{"free": 12})
		if made, err := r.nodes[2].ConfigureRules(after); err != nil || len(made) != 0 { // SIGHUP
			t.Errorf("%v, %v", made, err)
		}
		r.have(map[string]int{"free": 12})
		stop(t, r.nodes...)
	})
}

// New rules come with new nodes, as with a Deployment of Kubernetes: each comes before the one that
// it replaces goes, has another name, and remembers nothing.
func TestRulesThatComeWithOtherNodes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		before, after := tiers(t, 10, 20, 30), tiers(t, 11, 20, 0)
		m := newMemory()
		r := &replicas{t: t, nodes: cluster(t, m, 3, before)}
		putLimits(t, r.nodes[0], "paid", window(99))
		converge(t, time.Second, r.nodes...)
		started := 3
		replace := func(i int, set *rules.Set) {
			cfg := m.config(t, started, set)
			cfg.Join = []string{r.nodes[(i+1)%3].GossipAddr()}
			next := start(t, cfg)
			started++
			leaveAll(t, r.nodes[i])
			r.nodes[i] = next
			settle(t, r.nodes...)
		}
		replace(0, after)
		replace(1, after)
		replace(1, before) // its machine is drained, and the controller has not caught up
		replace(1, after)
		replace(2, after)
		if !r.all(map[string]int{"free": 10}) {
			t.Error("the new rules are in force before the last old node can have come back")
		}
		r.have(map[string]int{"free": 11, "paid": 99})
		stop(t, r.nodes...)
	})
}

// A node that waits for members enforces the rules that it was started with, and answers by their
// on_failure; then those of the cluster.
func TestRulesThatAWaitingNodeEnforces(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		others := cluster(t, m, 2, tiers(t, 99, 20, 30))
		m.isolate(2)
		cfg := m.config(t, 2, tiers(t, 10, 20, 30))
		cfg.Expect = 3
		n := start(t, cfg)
		admitted := 0
		for range 20 {
			if check(t, n, limit.Request{Key: "k", Tier: "free"}).Allowed {
				admitted++
			}
		}
		if n.whyNotServing() == nil || admitted != 10/3 {
			t.Errorf("admitted %d; it waits for %v", admitted, n.whyNotServing())
		}
		hasLimit(t, n, "free", 10)
		hasFile(t, n, live.FileWaiting)
		m.heal(2)
		settle(t, append(others, n)...)
		hasLimit(t, n, "free", 99)
		stop(t, append(others, n)...)
	})
}

// A node that remembers nobody but itself need not wait for others to have a say.
func TestRulesThatComeWithTheRestartOfASingleNode(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, tiers(t, 10, 20, 30))
		cfg.DataDir = t.TempDir()
		before := start(t, cfg)
		time.Sleep(time.Minute)
		stop(t, before)
		cfg.Rules, cfg.Boot = tiers(t, 11, 20, 30), 0
		n := start(t, cfg)
		time.Sleep(2 * time.Second)
		hasLimit(t, n, "free", 11)
		stop(t, n)
	})
}
