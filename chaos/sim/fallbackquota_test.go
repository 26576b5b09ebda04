package sim

import (
	"strings"
	"testing"
)

// A quotaTrial is an outage during which clients use up their quotas.
type quotaTrial struct {
	nodes, zones, forwarders int
	fault                    Fault
	mostExtra                float64 // in percent of the limit
	mayDeny                  bool    // some nodes can reach no copy
	fewUnread                bool    // see Config.FewUnread
}

// busyOwner returns the owner of a quota that is about to run out.
func busyOwner(w *world) *node { return w.metering.meters[w.between(2, 6)].homes[0] }

func powerOffOwner(w *world) { w.powerOff(busyOwner(w)) }
func stallOwner(w *world)    { w.stall(busyOwner(w), w.between(300*ms, 900*ms)) }

// cutOff separates the first nodes from the others. Clients still reach all nodes.
func cutOff(count int) Fault {
	return func(w *world) {
		minority := map[*node]bool{}
		for _, n := range w.nodes[:count] {
			minority[n] = true
		}
		w.splitFor(6*s, "some nodes are cut off", func(a, b *node) bool { return minority[a] != minority[b] })
	}
}

var quotaTrials = map[string]quotaTrial{
	"power":          {nodes: 4, forwarders: 1, fault: powerOffOwner, fewUnread: true},
	"power in zones": {nodes: 6, zones: 3, fault: powerOffOwner, fewUnread: true},
	"frozen":         {nodes: 3, fault: func(w *world) { w.pause(busyOwner(w)) }, mostExtra: 100},
	"slow":           {nodes: 3, fault: stallOwner, mostExtra: 100},
	"slow of two":    {nodes: 2, fault: stallOwner, mostExtra: 100},
	"one cut off":    {nodes: 3, fault: cutOff(1), mostExtra: 100, mayDeny: true},
	"3+2":            {nodes: 5, fault: cutOff(2), mostExtra: 100, mayDeny: true},
	"4+2 in zones":   {nodes: 6, zones: 3, fault: cutOff(2), mostExtra: 100, mayDeny: true},
	"three sides": {nodes: 5, mostExtra: 160, mayDeny: true, fault: func(w *world) {
		cutOff(1)(w)
		cutOff(3)(w)
	}},
}

func (c quotaTrial) run(seed uint64, planted flaw) Result {
	w := newWorld(Config{
		Seed: seed, Nodes: c.nodes, Zones: c.zones, Forwarders: c.forwarders, Partitions: 8,
		Keys: 1, Rate: 1, Metered: 240, Quotas: true, Calm: true, FewUnread: c.fewUnread, flaw: planted,
	})
	w.after(calmFor+w.between(0, 500*ms), func() {
		w.metering.noteHomes()
		c.fault(w)
	})
	q := w.run().Quotas
	if q.Extra > c.mostExtra {
		w.wrong("a client got %.0f%% extra; the bound for on_failure is %.0f%%", q.Extra, c.mostExtra)
	}
	if q.WrongDenials > 0 && !c.mayDeny {
		w.wrong("on_failure wrongly denies %d requests", q.WrongDenials)
	}
	return w.result()
}

// With on_failure: local, a node that can reach a copy denies no client that has quota. One faulty node, or a split in
// two, costs at most one extra limit. A node that only loses power costs nothing but the few checks that were sent to it.
func TestLawLocalDecidesFromCopies(t *testing.T) {
	t.Parallel()
	for name, trial := range quotaTrials {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var sum QuotaResult
			for i := range uint64(max(1, *seeds/20)) {
				r := trial.run(i+1, flawless)
				if len(r.Broken) > 0 {
					t.Errorf("seed %d:\n%s", i+1, report(r))
				}
				sum.ByCopies += r.Quotas.ByCopies
				sum.WrongDenials += r.Quotas.WrongDenials
				sum.Extra = max(sum.Extra, r.Quotas.Extra)
			}
			t.Logf("%+v", sum)
			if sum.ByCopies == 0 {
				t.Error("no copy allowed a request")
			}
		})
	}
}

func TestTalliesConvict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flaw     flaw
		in, want string
	}{
		"no replica is complete":      {incompleteReplicas, "power", "wrongly denies"},
		"looks add nothing":           {idleTallies, "3+2", "the bound for on_failure"},
		"a new owner ignores tallies": {forgottenTallies, "power in zones", "the bound for on_failure"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(10) {
				if strings.Contains(report(quotaTrials[c.in].run(i+1, c.flaw)), c.want) {
					return
				}
			}
			t.Error("no seed notices it")
		})
	}
}
