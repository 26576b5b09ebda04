package sim

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

const (
	healsWithin = 15 * s
	linksDown   = 28 * s
)

// A pattern gives the broken links, from the first node to the second, by the nodes' indexes.
type pattern map[[2]int]filter

// A linkTrial breaks links for a while. Unlike the fault Partial, it never excuses a second holder.
type linkTrial struct {
	Config
	pattern pattern
	lasts   int64
	stall   bool // a node of the majority also stalls for longer than its fence stays open
}

func newLinkTrial(seed uint64, nodes int, p pattern) linkTrial {
	return linkTrial{Config: Config{Seed: seed, Nodes: nodes, Partitions: 8, Keys: 10, Rate: 50, Limits: []int64{10, 30}}, pattern: p, lasts: linksDown}
}

// majorities returns all groups of more than half of the owners in which the links work.
func (w *world) majorities(works func(a, b *node) bool) (groups [][]*node) {
	owners := w.cfg.Nodes - w.cfg.Forwarders
	for set := range uint(1) << owners {
		var group []*node
		for i, n := range w.nodes[:owners] {
			if set>>i&1 == 1 && !slices.ContainsFunc(group, func(other *node) bool { return !works(n, other) }) {
				group = append(group, n)
			}
		}
		if len(group) == bits.OnesCount(set) && 2*len(group) > owners {
			groups = append(groups, group)
		}
	}
	return groups
}

// beyond returns the owners that no route connects with a node, and reports whether the split wait applies to them.
// It does not apply to an isolated node that can say by gossip that it has withdrawn.
func (w *world) beyond(n *node) (owners []*node, waits bool) {
	silent := 0
	for _, other := range w.nodes {
		if other.forwards || slices.Contains(w.component(n, w.linked), other) {
			continue
		}
		owners = append(owners, other)
		gossips := !slices.ContainsFunc(w.nodes, func(peer *node) bool { return !w.reach(peer, other) })
		if !gossips || len(w.component(other, w.linked)) > 1 {
			silent++
		}
	}
	return owners, silent > 1
}

// run returns what went wrong, and reports whether the pattern is one that has to heal.
func (c linkTrial) run() (problems []string, mustHeal bool) {
	w := newWorld(c.Config)
	w.open()
	w.runUntil(calmFor + w.between(0, 2*s))
	began := w.now
	for i, from := range w.nodes {
		for j, to := range w.nodes {
			w.filter(link{from, to}, c.pattern[[2]int{i, j}])
		}
	}
	groups := w.majorities(func(a, b *node) bool { return w.linked(a, b) && w.touch(a, b) })
	if len(groups) > 0 {
		lost, waits := w.beyond(groups[0][0])
		mustHeal = !waits
		if len(lost) > 1 {
			w.loses(lost...) // they may have both copies of a partition
		}
		for _, n := range lost {
			w.loses(n)
		}
		w.availability.callers = w.bestServedMajority()
		if c.stall {
			w.after(w.between(0, 6*s), func() { w.stall(groups[0][0], 1200*ms) })
		}
	}
	w.runUntil(began + c.lasts)
	if mustHeal {
		w.judgeHealing(began, groups[0])
	}
	if c.lasts > splitWait {
		w.judgeEndOfWait()
	}
	clear(w.filtered)
	w.runUntil(w.now + healsWithin)
	w.close()
	return w.broken, mustHeal
}

// bestServedMajority returns a function that picks a majority whose nodes all reach the owners of the first node's ring.
func (w *world) bestServedMajority() func() []*node {
	groups := w.majorities(w.linked)
	return func() []*node {
		i := slices.IndexFunc(groups, func(group []*node) bool {
			for _, id := range group[0].core.Ring().Nodes() {
				if slices.ContainsFunc(group, func(n *node) bool { return !w.linked(n, w.node(id)) }) {
					return false
				}
			}
			return true
		})
		return groups[max(i, 0)]
	}
}

func (w *world) judgeHealing(began int64, majority []*node) {
	a := w.availability
	if a.lastOutage > began+healsWithin {
		w.wrong("a partition had no owner %d ms after the fault", (a.lastOutage-began)/ms)
	}
	for _, n := range majority {
		if a.ringChanged[n] > began+healsWithin {
			w.wrong("the ring of %s changed %d ms after the fault", n.id, (a.ringChanged[n]-began)/ms)
		}
	}
}

// judgeEndOfWait requires an owner for every partition. The new owners had only old replicas, or none.
func (w *world) judgeEndOfWait() {
	if len(w.availability.since) > 0 {
		w.wrong("partitions have no owner after the split wait")
	}
	for p := range w.cfg.Partitions {
		w.excuse(p, false)
	}
}

func (c linkTrial) check(t *testing.T) (mustHeal bool) {
	t.Helper()
	if *seed != 0 {
		if *seed != c.Seed {
			return true
		}
		c.Trace = func(format string, args ...any) { fmt.Printf(format, args...) }
	}
	problems, mustHeal := c.run()
	if len(problems) > 0 {
		t.Errorf("seed %d, %d nodes, stall %v, %v:\n%s", c.Seed, c.Nodes, c.stall, c.pattern, strings.Join(problems, "\n"))
	}
	return mustHeal
}

var filterNames = map[filter]string{dropsAll: "all", dropsPeerPort: "peer port", dropsGossip: "gossip", dropsLargePackets: "large packets"}

func TestEveryPatternAmongThreeNodes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	oneWayLinks := [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
	for f, name := range filterNames {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range uint64(64 * max(1, *seeds/200)) {
				trial := newLinkTrial(i+1, 3, pattern{})
				trial.stall = i/64%2 == 0
				for bit, ends := range oneWayLinks {
					if i>>bit&1 == 1 {
						trial.pattern[ends] = f
					}
				}
				trial.check(t)
			}
		})
	}
}

// randomLinkTrial breaks random links among five or six nodes, but none within one majority.
func randomLinkTrial(seed uint64) linkTrial {
	r := rand.New(rand.NewPCG(seed, 70))
	trial := newLinkTrial(seed, 5+r.IntN(2), pattern{})
	trial.stall = r.IntN(2) == 0
	if r.IntN(4) == 0 {
		trial.Forwarders = 1
	}
	if trial.Nodes == 6 && r.IntN(2) == 0 {
		trial.Zones = 3
	}
	owners := trial.Nodes - trial.Forwarders
	majority := r.Perm(owners)[:owners/2+1]
	filters := []filter{dropsAll, dropsPeerPort, dropsGossip, dropsLargePackets}
	if r.IntN(3) > 0 {
		filters = filters[r.IntN(len(filters)):][:1]
	}
	share := 0.1 + 0.6*r.Float64()
	for from := range trial.Nodes {
		for to := range trial.Nodes {
			spared := from == to || slices.Contains(majority, from) && slices.Contains(majority, to)
			if !spared && r.Float64() < share {
				trial.pattern[[2]int{from, to}] = filters[r.IntN(len(filters))]
			}
		}
	}
	return trial
}

func TestRandomPatterns(t *testing.T) {
	t.Parallel()
	healed := 0
	for i := range *seeds {
		if randomLinkTrial(uint64(i + 1)).check(t) {
			healed++
		}
	}
	t.Logf("%d of %d patterns had to heal; the others were network partitions", healed, *seeds)
	if 2*healed < *seeds {
		t.Error("too few patterns had to heal")
	}
}

// Two nodes keep their partitions during the split wait. Gossip shows them the majority, so they stop before it takes over.
func TestPairCutOffOnThePeerPort(t *testing.T) {
	t.Parallel()
	for i := range max(1, *seeds/50) {
		trial := newLinkTrial(uint64(i+1), 5, pattern{})
		trial.lasts = splitWait + healsWithin
		for to := range 3 {
			trial.pattern[[2]int{3, to}] = dropsPeerPort
			trial.pattern[[2]int{4, to}] = dropsPeerPort
		}
		trial.check(t)
	}
}

// A gateway that cannot see the refused connection must not hold up the takeover for long.
func TestCrashBehindABrokenLink(t *testing.T) {
	r := each(t, max(1, *seeds/20), func(seed uint64) Config {
		cfg := having(func(w *world) {
			w.cut[link{w.nodes[4], w.nodes[0]}] = true
			w.loses(w.nodes[0])
			w.nodes[0].stop()
		})(seed)
		cfg.Forwarders = 1
		return cfg
	})
	owned(t, r, 2*afterCrash)
}

// A firewall that rejects connections makes a living node look crashed.
func TestRejectingLink(t *testing.T) {
	t.Parallel()
	for i := range max(2, *seeds/10) {
		trial := newLinkTrial(uint64(i+1), 3+i%3, pattern{{0, 1}: rejectsPeerPort})
		if i%2 == 1 {
			trial.pattern[[2]int{1, 0}] = rejectsPeerPort
		}
		trial.check(t)
	}
}

func TestKeysWithoutOwnerConvict(t *testing.T) {
	t.Parallel()
	trial := newLinkTrial(1, 3, pattern{{0, 1}: dropsAll})
	trial.stall = true
	trial.check(t)
	trial.flaw = noRelays
	problems, _ := trial.run()
	if !strings.Contains(strings.Join(problems, "\n"), "had no owner") {
		t.Errorf("without relays, the run found only %q", problems)
	}
}

// Two owners are no majority of four, but they need not wait for members that have never served.
func TestUnreachableJoinersBlockNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(newLinkTrial(1, 2, nil).Config)
	w.open()
	owners := slices.Clone(w.nodes)
	for range 2 {
		joiner := w.addNode()
		joiner.start()
		w.exchange(joiner, owners[0])
		w.after(2*s, func() {
			w.filter(link{owners[0], joiner}, dropsPeerPort)
			w.filter(link{owners[1], joiner}, dropsPeerPort)
		})
	}
	w.after(4*s, func() { w.stall(owners[0], 1200*ms) })
	w.runUntil(healsWithin)
	if len(w.availability.since) > 0 {
		t.Errorf("%d partitions have no owner", len(w.availability.since))
	}
}
