package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A splitTrial cuts the cluster into sides for 20 seconds. It never excuses a second holder.
type splitTrial struct {
	sides             string // a letter for each node
	zones, forwarders int
	takesOver         bool // side a gets all partitions, as after the loss of one node
	during            Fault
}

var splitTrials = map[string]splitTrial{
	"2+1":                     {sides: "aab", takesOver: true},
	"2+2":                     {sides: "aabb"},
	"3+2":                     {sides: "aaabb"},
	"2+2+2":                   {sides: "aabbcc"},
	"1+1+1":                   {sides: "abc"},
	"an owner with a gateway": {sides: "aabb", forwarders: 1, takesOver: true},
	"one zone of three":       {sides: "aabaab", zones: 3, takesOver: true},
	"one zone of two":         {sides: "abab", zones: 2},
	"across zones":            {sides: "aaaabb", zones: 3},
	"3+2 and a restart":       {sides: "aaabb", during: restartFirstNode},
	"3+2 and two leaves":      {sides: "aaabb", during: leaveTwice},
	"3+2 and a stall":         {sides: "aaabb", during: stallFirstNode},
}

func stallFirstNode(w *world) {
	n := w.nodes[0]
	held := n.table.Stats().Holding
	w.stall(n, 1500*ms)
	w.after(2*s, func() {
		if n.table.Stats().Holding != held {
			w.wrong("%s has not resumed its partitions", n.id)
		}
	})
}

func leaveTwice(w *world) {
	for i, n := range w.nodes[1:3] {
		w.after(int64(i)*s, n.leave)
	}
	w.after(4*s, func() {
		if !w.nodes[1].core.Drained() || !w.nodes[2].core.Drained() {
			w.wrong("a node cannot leave during the wait")
		}
	})
}

func restartFirstNode(w *world) {
	n := w.nodes[0]
	w.loses(n)
	n.stop()
	w.again(n, n.boots)
}

func (c splitTrial) cut(runSeed uint64, noWait bool) *world {
	w := newWorld(Config{
		Seed: runSeed, Nodes: len(c.sides), Zones: c.zones, Forwarders: c.forwarders,
		Partitions: 8, Keys: 7, Rate: 50, Limits: []int64{10, 30}, Metered: 50, NoSplitWait: noWait,
	})
	if *seed == runSeed {
		w.cfg.Trace = func(format string, args ...any) { fmt.Printf(format, args...) }
	}
	w.open()
	w.runUntil(calmFor + w.between(0, s))
	for i, a := range w.nodes {
		for j, b := range w.nodes {
			if c.sides[i] != c.sides[j] {
				w.cut[link{a, b}] = true
			}
		}
	}
	return w
}

func (c splitTrial) run(seed uint64, noWait bool) *world {
	w := c.cut(seed, noWait)
	began := w.now
	w.availability.callers = func() []*node { return w.nodes[:1] }
	if c.takesOver {
		w.after(transfer.FenceAfter+2*patience, func() { c.excuseLastSecond(w, began) })
	}
	if c.during != nil {
		w.after(w.between(5*s, 10*s), func() { c.during(w) })
	}
	w.runUntil(began + 20*s)
	if c.takesOver && w.availability.lastOutage > began+failover {
		w.wrong("the takeover took %d ms", (w.availability.lastOutage-began)/ms)
	}
	for _, a := range w.nodes { // nodes reconnect one by one
		for _, b := range w.nodes {
			w.after(w.between(0, 2*s), func() { w.heal(link{a, b}) })
		}
	}
	w.runUntil(w.now + healsWithin)
	w.close()
	return w
}

// excuseLastSecond allows for the checks that a cut-off holder counted before its fence closed. No replica confirmed
// them, so on_failure answered. They are not reported, and the successor's copy of the counter wins.
func (c splitTrial) excuseLastSecond(w *world, began int64) {
	for _, m := range w.metering.meters {
		if m.reset != nil && !m.reset.durable {
			m.reset = nil // its caller has got an error
		}
		for _, k := range m.checks {
			cutOff := c.sides[slices.Index(w.nodes, k.from)] != 'a'
			if cutOff && k.byFallback && k.decided > began-patience && k.decided <= began+transfer.FenceAfter {
				m.diedWith++
			}
		}
	}
}

// No side allows anything beyond a limit, and afterwards the counters have the usage of all sides.
func TestSplits(t *testing.T) {
	t.Parallel()
	for name, trial := range splitTrials {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(max(1, *seeds/20)) {
				w := trial.run(i+1, false)
				if len(w.broken) > 0 {
					t.Errorf("seed %d:\n%s", i+1, strings.Join(w.broken, "\n"))
				}
			}
		})
	}
}

func TestSplitsConvict(t *testing.T) {
	t.Parallel()
	w := splitTrials["3+2"].run(1, true)
	if w.mostHolders < 2 || w.worst == 0 || len(w.broken) == 0 {
		t.Errorf("without the wait: %d holders, %v%% extra", w.mostHolders, w.worst)
	}
}

func TestTheWaitEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*world){
		"by itself": func(w *world) { w.runUntil(w.now + 2*s + longest) },
		"by command at a gateway": func(w *world) {
			gateway := w.nodes[len(w.nodes)-1]
			gateway.core.EndWait(gateway.clock())
			gateway.perform()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := splitTrial{sides: "aaabba", forwarders: 1}.cut(1, false)
			w.powerOff(w.nodes[3:5]...)
			waits := func(n *node) bool { return n.up && n.core.Waiting().Partitions > 0 }
			w.runUntil(w.now + splitWait - 2*s)
			if !slices.ContainsFunc(w.nodes, waits) || len(w.availability.since) == 0 {
				t.Error("the nodes have taken over during the wait")
			}
			end(w)
			w.runUntil(w.now + 500*ms)
			if slices.ContainsFunc(w.nodes, waits) || len(w.availability.since) > 0 {
				t.Errorf("%d partitions still have no owner", len(w.availability.since))
			}
		})
	}
}

// Members that have left or crashed are not silent, even if their machines then disappear, as pods do.
func TestEndedMembersCauseNoWait(t *testing.T) {
	r := each(t, max(2, *seeds/10), func(seed uint64) Config {
		return having(func(w *world) {
			w.nodes[0].dark = true
			w.nodes[0].leave()
			w.loses(w.nodes[1])
			w.nodes[1].stop()
			w.after(500*ms, func() { w.nodes[1].dark = true })
			w.after(4*s, func() { w.powerOff(w.nodes[2]) })
		})(seed)
	})
	owned(t, r, failover)
}
