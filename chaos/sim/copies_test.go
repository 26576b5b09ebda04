package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func TestStalls(t *testing.T) { guarded(t, faults(t, Stall, Stall, Stall, Stall, Crash)) }

// Most partitions are larger than a chunk here, so the other faults come in the middle of slow handoffs.
func TestPacedHandoffsAmongMixedFaults(t *testing.T) {
	each(t, max(1, *seeds/10), func(seed uint64) Config {
		cfg := mixedWithStalls(seed)
		cfg.Partitions, cfg.Keys, cfg.Rate, cfg.Pace = 11, 50, 600, 20*ms
		cfg.Faults = append(cfg.Faults, Join)
		return cfg
	})
}

func TestZoneCrashes(t *testing.T)    { guarded(t, inZones(t, Stall, Join, CrashZone)) }
func TestZoneLosesPower(t *testing.T) { guarded(t, inZones(t, Stall, Join, PowerOffZone)) }

func inZones(t *testing.T, faults ...Fault) Result {
	return each(t, max(1, *seeds/10), func(seed uint64) Config {
		cfg := having(faults...)(seed)
		cfg.Nodes, cfg.Zones = 6, 2+int(seed%2)
		cfg.NoSplitWait = cfg.Zones == 2 // the wait would outlast the run
		return cfg
	})
}

// A change moves counters or replicas. A step of the change is any message about counters that it causes.
type change struct {
	name         string
	nodes, zones int
	begin        Fault
}

var changes = []change{
	{"join", 3, 0, Join},
	{"leave", 4, 0, Leave},
	{"substitute", 3, 0, stallOfStandby(80 * ms)},
	{"stall of the only peer", 2, 0, stallOfStandby(80 * ms)},
	{"new standby", 4, 0, stallOfStandby(1500 * ms)},
	{"join in zones", 4, 2, Join},
	{"leave in zones", 6, 3, Leave},
	{"substitute in zones", 4, 2, stallOfStandby(80 * ms)},
}

func stallOfStandby(lasts int64) Fault {
	return func(w *world) { w.stall(w.node(w.holder(0).core.Partition(0).Standby), lasts) }
}

// A trial is a short run in which the sender or the receiver of one message crashes, together with its zone.
type trial struct {
	change
	seed     uint64
	step     int
	receiver bool
	flaw     flaw
}

// withLastingCounters starts a cluster, and sends one check for each key. The counters outlast the run.
func withLastingCounters(cfg Config) *world {
	w := newWorld(cfg)
	w.makeKeys()
	for i, k := range w.keys {
		durability := []limit.Durability{limit.DurabilitySync, limit.DurabilityAuto}[i%2]
		k.old = mustRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 100, Window: time.Hour, Durability: durability})
		k.slack, k.charged = algorithm.Slack(k.old.Spec), newHistory(k.old)
	}
	w.found()
	for _, k := range w.keys {
		w.ask(w.nodes[0], k)
	}
	return w
}

// run returns what went wrong, and reports whether the change had that many steps.
func (c trial) run() (broken []string, crashed bool) {
	w := withLastingCounters(Config{Seed: c.seed, Nodes: c.nodes, Zones: c.zones, Partitions: 7, Keys: 42, Delay: 3 * ms, flaw: c.flaw})
	w.every(4*ms, w.someone)
	w.runUntil(w.now + 300*ms)

	steps := 0
	end := w.now + 2*s
	w.spy = func(from, to *node, m transfer.Message) {
		if !isStep(from, m) {
			return
		}
		steps++
		if steps != c.step {
			return
		}
		victim := from
		if c.receiver {
			victim = to
		}
		crashed, end = true, w.now+100*ms
		w.after(0, func() {
			for _, n := range w.zoneMates(victim) {
				w.crashMidSend(n)
			}
		})
	}
	c.begin(w)
	for w.now < end {
		w.runUntil(w.now + 10*ms)
	}
	w.closed = true
	w.mend()
	w.runUntil(w.now + 500*ms)
	w.requireConfirmedCharges()
	return w.broken, crashed
}

// crashMidSend kills a process. Its latest messages reach only some of the other nodes.
func (w *world) crashMidSend(n *node) {
	n.stop()
	for _, other := range w.nodes {
		if w.chance(50) {
			w.cut[link{n, other}] = true
			w.after(w.cfg.Delay, func() { w.heal(link{n, other}) })
		}
	}
}

// isStep leaves out the messages that a calm cluster sends too.
func isStep(from *node, m transfer.Message) bool {
	switch m := m.(type) {
	case *transfer.Heartbeat, *transfer.HeartbeatReply, *transfer.Members:
		return false
	case *transfer.Replicate:
		return len(m.Batches) == 0 || !from.core.Partition(m.Batches[0].Partition).Seeded
	case *transfer.ReplicateReply:
		return len(m.Confirmations) == 0 || from.w.standby(m.Confirmations[0].Partition) != from
	}
	return true
}

// requireConfirmedCharges checks that the holders have every confirmed charge, apart from the rule's slack.
func (w *world) requireConfirmedCharges() {
	for _, k := range w.keys {
		for deadline := w.now + 6*s; w.holder(k.partition) == nil && w.now < deadline; {
			w.runUntil(w.now + 10*ms)
		}
		holder := w.holder(k.partition)
		if holder == nil {
			w.wrong("%s has no holder", k.name)
			return
		}
		counted := max(0, k.old.Limit-holder.remaining(k))
		if counted+k.slack < int64(len(k.admitted)) {
			w.wrong("%s has %d of the %d confirmed charges of %s", holder.id, counted, len(k.admitted), k.name)
		}
	}
}

// firstLoss runs the trials for every stride-th step, and describes the first trial that fails.
func (c trial) firstLoss(stride int) (loss string, trials int) {
	for c.step = 1; ; c.step += stride {
		for _, c.receiver = range []bool{false, true} {
			broken, crashed := c.run()
			if len(broken) > 0 {
				return fmt.Sprintf("seed %d, step %d, receiver %v: %v", c.seed, c.step, c.receiver, broken), trials
			}
			if !crashed {
				return "", trials
			}
			trials++
		}
	}
}

func TestCrashAtEveryStep(t *testing.T) {
	stride := longtest.Size(29, 1)
	for _, c := range changes {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			total := 0
			for seed := range uint64(max(1, *seeds/200)) {
				loss, trials := trial{change: c, seed: seed + 1}.firstLoss(stride)
				if loss != "" || trials == 0 {
					t.Errorf("after %d crashes: %s", trials, loss)
				}
				total += trials
			}
			t.Logf("%d crashes", total)
		})
	}
}

func TestCrashAtEveryStepFindsPlantedFaults(t *testing.T) {
	for name, c := range map[string]trial{
		"the old holder keeps no copy":          {change: change{nodes: 4, begin: Leave}, flaw: noKeptCopy},
		"replies wait only for a complete copy": {change: change{nodes: 3, begin: stallOfStandby(300 * ms)}, flaw: hastyReplies},
		"a replica can be in the holder's zone": {change: change{nodes: 6, zones: 2, begin: Join}, flaw: ignoredZones},
	} {
		var loss string
		for c.seed = 1; c.seed <= 3 && loss == ""; c.seed++ { // a crash must meet the right charges, which depends on the seed
			loss, _ = c.firstLoss(3)
		}
		if loss == "" {
			t.Errorf("nothing is lost although %s", name)
		}
	}
}
