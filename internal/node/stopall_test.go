package node

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// stopPlan says when a node gets its signal, and how long its ports stay open afterwards.
type stopPlan struct{ signal, delay time.Duration }

// stopUnderTraffic stops a node as the command does. Until the ports close it asks for used-up
// keys, which an owner must deny. It asks with Peek, which the cache of denials does not answer.
func stopUnderTraffic(t *testing.T, n *Node, plan stopPlan) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), plan.signal+15*time.Second)
	defer cancel()
	var stopping sync.WaitGroup
	stopping.Go(func() {
		time.Sleep(plan.signal)
		if err := n.Drain(ctx); err != nil {
			t.Errorf("%s drains: %v", n.Name(), err)
		}
	})
	began := time.Now()
	for i := 0; time.Since(began) < plan.signal+plan.delay; i++ {
		req := keyed(i % manyKeys)
		req.Peek = true
		v, err := n.Check(ctx, req)
		if err != nil || v.Allowed || v.Source == limit.SourceFallback {
			t.Errorf("%s after %v: %+v, %v", n.Name(), time.Since(began), v, err)
			break
		}
		time.Sleep(7 * time.Millisecond)
	}
	stopping.Wait()
	if err := n.Leave(ctx); err != nil {
		t.Errorf("%s leaves: %v", n.Name(), err)
	}
}

func stopAllUnderTraffic(t *testing.T, nodes []*Node, plans []stopPlan) {
	t.Helper()
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { stopUnderTraffic(t, n, plans[i]) })
	}
	all.Wait()
}

// usedUpCluster starts nodes that have disks, remember each other, and have just used up many keys.
func usedUpCluster(t *testing.T, configs []Config) []*Node {
	t.Helper()
	nodes := startAll(t, configs...)
	var owners []*Node
	for i, n := range nodes {
		awaitServing(t, n, time.Minute)
		if !configs[i].Forwarder {
			owners = append(owners, n)
		}
	}
	settle(t, owners...)
	time.Sleep(2 * time.Second)
	useUp(t, nodes)
	return nodes
}

// However the signals and delays fall, an owner answers every check until the last port closes,
// and the cluster starts again at once with all its counters.
func TestOneNodeDecidesWhileAllStop(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	const ms, s = time.Millisecond, time.Second
	for name, test := range map[string]struct {
		plans     []stopPlan
		forwarder bool // the last node owns no counters
	}{
		"at once":                    {plans: []stopPlan{{0, s}, {0, s}, {0, s}}},
		"during the hand-over":       {plans: []stopPlan{{0, s}, {ms, s}, {3 * ms, s}}},
		"in reverse order":           {plans: []stopPlan{{3 * ms, s}, {ms, s}, {0, s}}},
		"seconds apart":              {plans: []stopPlan{{0, 3 * s}, {s, 3 * s}, {2 * s, 3 * s}}},
		"one early, two at once":     {plans: []stopPlan{{0, 2 * s}, {s, 2 * s}, {s, 2 * s}}},
		"one leaves as two drain":    {plans: []stopPlan{{0, s}, {s, s}, {s, s}}},
		"the stand-in leaves first":  {plans: []stopPlan{{500 * ms, 0}, {0, 2 * s}, {0, 2 * s}}},
		"the stand-in cannot wait":   {plans: []stopPlan{{500 * ms, 0}, {0, 7 * s}, {0, 7 * s}}},
		"a forwarder is the slowest": {plans: []stopPlan{{0, s}, {0, s}, {0, 3 * s}}, forwarder: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				configs := lasting(t, newMemory(), len(test.plans), parseRules(t, handoverRules))
				configs[len(configs)-1].Forwarder = test.forwarder
				stopAllUnderTraffic(t, usedUpCluster(t, configs), test.plans)
				nodes := startAll(t, configs...)
				defer stopAll(t, nodes...)
				for _, n := range nodes {
					awaitServing(t, n, 2*time.Second)
				}
				expectUsedUp(t, nodes)
			})
		})
	}
}

// The cluster does not depend on the stand-in to start again.
func TestAnyNodeMayReturnLateAfterAllStop(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	for late := range 3 {
		t.Run(fmt.Sprint(late), func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				configs := lasting(t, newMemory(), 3, parseRules(t, handoverRules))
				leaveAll(t, usedUpCluster(t, configs)...)
				nodes := startAll(t, configs[(late+1)%3], configs[(late+2)%3])
				defer stopAll(t, nodes...)
				for _, n := range nodes {
					awaitServing(t, n, 15*time.Second)
				}
				expectUsedUp(t, nodes)
			})
		})
	}
}

// A node that starts while all others stop gets their counters, although there are no disks.
func TestStandInHandsOverToANewNode(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, handoverRules)
		nodes := cluster(t, m, 3, set)
		useUp(t, nodes)
		var stopping sync.WaitGroup
		plan := stopPlan{delay: 3 * time.Second}
		stopping.Go(func() { stopAllUnderTraffic(t, nodes, []stopPlan{plan, plan, plan}) })
		time.Sleep(time.Second)
		replacement := start(t, m.config(t, 3, set))
		defer stop(t, replacement)
		stopping.Wait()
		expectUsedUp(t, []*Node{replacement})
	})
}

// A program may drain all its nodes and then leave them in turn, without a deadline.
func TestDrainedNodesLeaveInTurn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 3, parseRules(t, handoverRules))
		useUp(t, nodes)
		for i := range nodes {
			if err := nodes[len(nodes)-1-i].Drain(t.Context()); err != nil {
				t.Error(err)
			}
		}
		for i, n := range nodes {
			expectUsedUp(t, nodes[i:])
			if err := n.Leave(t.Context()); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(lingering)
	})
}

// When the stand-in is killed, another node takes its place, and the disks still have every counter.
func TestStandInIsKilled(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		configs := lasting(t, m, 3, parseRules(t, handoverRules))
		nodes := usedUpCluster(t, configs)
		for _, i := range []int{2, 1, 0} {
			if err := nodes[i].Drain(t.Context()); err != nil {
				t.Error(err)
			}
		}
		m.kill(0)
		nodes[0].close(t.Context())
		time.Sleep(time.Second)
		for _, n := range nodes[1:] {
			if v := check(t, n, limit.Request{Key: "new"}); v.Source == limit.SourceFallback {
				t.Errorf("%s has no owner to ask: %+v", n.Name(), v)
			}
		}
		stopAll(t, nodes[1:]...)
		m.revive(0)
		nodes = startAll(t, configs...)
		defer stopAll(t, nodes...)
		settle(t, nodes...)
		expectUsedUp(t, nodes)
	})
}

// Beside a node that never stands in, such as one of version 0.2.0, the stand-in decides until it
// leaves. So it can still charge what its own requests hold.
func TestStandInWithoutASuccessor(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		configs := lasting(t, newMemory(), 2, parseRules(t, handoverRules))
		nodes := usedUpCluster(t, configs)
		if err := nodes[1].Drain(t.Context()); err != nil {
			t.Error(err)
		}
		nodes[1].driver.Outlast(t.Context()) // it does not stand in from here on
		if _, _, err := nodes[0].Reserve(t.Context(), limit.Request{Key: "running", Tier: "bucket", Cost: 50}); err != nil {
			t.Error(err)
		}
		stop(t, nodes[1], nodes[0])
		nodes = startAll(t, configs...)
		defer stopAll(t, nodes...)
		settle(t, nodes...)
		expectUsedUp(t, nodes)
		if v := check(t, nodes[0], limit.Request{Key: "running", Tier: "bucket"}); v.Allowed {
			t.Errorf("the held cost was not charged: %+v", v)
		}
	})
}
