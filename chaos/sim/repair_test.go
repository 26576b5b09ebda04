package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A story happens to a quiet cluster whose counters all have some usage.
type story struct {
	nodes, zones int
	noSplitWait  bool
	happen       func(w *world)
}

// tell runs each story with a few seeds. No story may create a second holder or lose a confirmed charge.
func tell(t *testing.T, stories map[string]story) {
	t.Parallel()
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			for i := range uint64(max(1, *seeds/20)) {
				w := story.run(max(i+1, *seed))
				if len(w.broken) > 0 || w.mostHolders > 1 {
					t.Fatalf("seed %d, %d holders:\n%s", w.cfg.Seed, w.mostHolders, strings.Join(w.broken, "\n"))
				}
			}
		})
	}
}

func (c story) run(runSeed uint64) *world {
	w := withLastingCounters(Config{Seed: runSeed, Nodes: c.nodes, Zones: c.zones, Partitions: 13, Keys: 39, NoSplitWait: c.noSplitWait})
	if *seed != 0 {
		w.trace = func(format string, args ...any) { fmt.Printf(format, args...) }
	}
	w.pass(500 * ms)
	c.happen(w)
	w.requireConfirmedCharges()
	return w
}

func (w *world) pass(d int64) { w.runUntil(w.now + d) }

// shuffled returns the running nodes in a random order.
func (w *world) shuffled() []*node {
	nodes := w.upNodes()
	w.rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// passUntilRepaired returns as soon as these nodes are the only owners, and have two copies of every partition.
func (w *world) passUntilRepaired(nodes []*node) {
	isBusy := func(n *node) bool {
		return len(n.core.Ring().Nodes()) != len(nodes) || !n.core.InPlace() || n.core.Unguarded() > 0
	}
	for deadline := w.now + 2*failover; slices.ContainsFunc(nodes, isBusy); w.pass(5 * ms) {
		if w.now > deadline {
			w.wrong("the loss is not repaired")
			return
		}
	}
}

// separate cuts the links between the given side and all other nodes, and heals all other links.
func (w *world) separate(side ...*node) {
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			if slices.Contains(side, a) != slices.Contains(side, b) {
				w.cut[link{a, b}] = true
			} else if w.cut[link{a, b}] {
				w.heal(link{a, b})
			}
		}
	}
}

// loseOneByOne turns off one machine after each repair, until two are left.
func loseOneByOne(w *world) {
	for nodes := w.shuffled(); len(nodes) > 2; nodes = nodes[1:] {
		w.powerOff(nodes[0])
		w.passUntilRepaired(nodes[1:])
		w.pass(300 * ms) // the network may lose a report
	}
}

// loseOnePerZone turns off one machine in each zone, each after a repair.
func loseOnePerZone(w *world) {
	for _, n := range w.nodes[:w.cfg.Zones] {
		w.powerOff(n)
		w.passUntilRepaired(w.upNodes())
		w.pass(300 * ms)
	}
}

// replaceOneByOne is a rollout in which each old node goes silent just after its successor has started.
func replaceOneByOne(w *world) {
	for _, n := range w.shuffled() {
		Join(w)
		w.pass(w.between(0, s))
		w.powerOff(n)
		w.passUntilRepaired(w.upNodes())
		w.pass(300 * ms)
	}
}

// A wait would last longer than a repair may take.
func TestRepairedLossesCauseNoWait(t *testing.T) {
	tell(t, map[string]story{
		"four nodes":  {nodes: 4, happen: loseOneByOne},
		"five nodes":  {nodes: 5, happen: loseOneByOne},
		"one zone":    {nodes: 4, zones: 1, happen: loseOneByOne},
		"three zones": {nodes: 6, zones: 3, happen: loseOnePerZone},
		"a rollout":   {nodes: 3, happen: replaceOneByOne},
	})
}

// splitInStages cuts off one node. At some time before or after the repair, another node joins its side.
func splitInStages(earliest, latest int64) func(*world) {
	return func(w *world) {
		nodes := w.shuffled()
		w.separate(nodes[0])
		w.pass(w.between(earliest, latest))
		second := w.zoneMates(nodes[1])
		w.separate(append(second, nodes[0])...)
		for _, n := range second {
			w.exchange(nodes[0], n)
		}
		w.pass(2 * failover)
		w.separate()
		w.pass(healsWithin)
	}
}

func splitTwice(w *world) {
	nodes := w.shuffled()
	w.separate(nodes[0])
	w.passUntilRepaired(nodes[1:])
	w.pass(s)
	w.cut[link{nodes[1], nodes[2]}] = true
	w.cut[link{nodes[2], nodes[1]}] = true
	w.pass(2 * failover)
	w.separate()
	w.pass(healsWithin)
}

// cutOffAndRepair cuts off one node, and returns once the others have marked its loss as repaired, if they may.
func (w *world) cutOffAndRepair(lost *node) {
	w.separate(lost)
	w.passUntilRepaired(slices.DeleteFunc(w.upNodes(), func(n *node) bool { return n == lost }))
	w.pass(failover)
}

func (w *world) requireWait(n *node) {
	if n.core.Waiting().Until == 0 {
		w.wrong("%s does not wait", n.id)
	}
}

// splitTheLastTwo repairs the loss of one of four nodes, and ends another. Then one of the last two moves to the side of
// the lost node. A new node on the other side must not end the wait there.
func splitTheLastTwo(end func(*node)) func(*world) {
	return func(w *world) {
		nodes := w.shuffled()
		lost, ended, moved, stays := nodes[0], nodes[1], nodes[2], nodes[3]
		w.cutOffAndRepair(lost)
		end(ended)
		w.pass(failover)
		w.separate(lost, moved)
		w.exchange(lost, moved)
		w.pass(2 * failover)
		w.requireWait(stays)
		Join(w)
		w.separate(lost, moved)
		joined := w.nodes[len(w.nodes)-1]
		w.exchange(stays, joined)
		w.pass(failover)
		w.requireWait(stays)
		w.requireWait(joined)
		w.separate()
		w.pass(healsWithin)
	}
}

// splitZoneByZone cuts off the third zone, and later the second. The two nodes of the first zone are then each other's witnesses.
func splitZoneByZone(w *world) {
	first, second, third := w.nodes[0], w.nodes[1], w.nodes[2]
	w.cutOffAndRepair(third)
	w.separate(second, third)
	w.exchange(second, third)
	w.pass(3 * failover)
	w.requireWait(first)
	w.separate()
	w.pass(healsWithin)
}

func TestPartitionsInStagesCreateNoSecondHolder(t *testing.T) {
	tell(t, map[string]story{
		"during the repair": {nodes: 5, happen: splitInStages(0, longest)},
		"after the repair":  {nodes: 4, happen: splitInStages(failover, 2*failover)},
		"in zones":          {nodes: 6, zones: 3, happen: splitInStages(failover, 2*failover)},
		"zone by zone":      {nodes: 4, zones: 3, happen: splitZoneByZone},
		"after a stop":      {nodes: 4, happen: splitTheLastTwo((*node).leave)},
		"after a crash":     {nodes: 4, happen: splitTheLastTwo((*node).stop)},
		"1+1+1":             {nodes: 3, happen: splitTwice},
	})
}

// beginWait turns off two machines, and returns the others. It forgets the keys that had both copies on those two.
func (w *world) beginWait() []*node {
	nodes := w.shuffled()
	w.powerOff(nodes[:2]...)
	nodes = nodes[2:]
	w.keys = slices.DeleteFunc(w.keys, func(k *key) bool {
		return !slices.ContainsFunc(nodes, func(n *node) bool { return n.remaining(k) < k.old.Limit })
	})
	w.pass(failover)
	return nodes
}

func (w *world) endWait(n *node) {
	if n.core.Waiting().Partitions == 0 {
		w.wrong("%s does not wait", n.id)
	}
	n.core.EndWait(n.clock())
	n.perform()
}

// duringTheWait ends the processes of all nodes but one, one at a time.
func duringTheWait(end func(*node)) func(*world) {
	return func(w *world) {
		nodes := w.beginWait()
		for ; len(nodes) > 1; nodes = nodes[1:] {
			end(nodes[0])
			w.pass(2 * s)
			if nodes[0].up {
				w.wrong("%s cannot leave during the wait", nodes[0].id)
			}
		}
		w.endWait(nodes[0])
	}
}

// replaceTheLastOwner stops the only owner that is left, while its successor is still joining.
func replaceTheLastOwner(w *world) {
	last := w.beginWait()[0]
	successor := w.release(1, 0)[0]
	w.exchange(last, successor)
	w.pass(2 * settleAfter)
	last.core.Drain(last.clock())
	last.perform()
	for deadline := w.now + 5*s; !last.core.Drained(); w.pass(5 * ms) {
		if w.now > deadline {
			w.wrong("%s cannot leave during the wait", last.id)
			break
		}
	}
	last.stop()
	w.pass(s)
	w.endWait(successor)
}

func TestTheWaitLosesNoCounterThatHadACopy(t *testing.T) {
	tell(t, map[string]story{
		"crashes":    {nodes: 6, happen: duringTheWait((*node).stop)},
		"stops":      {nodes: 6, happen: duringTheWait((*node).leave)},
		"a stand-in": {nodes: 3, happen: replaceTheLastOwner},
	})
}
