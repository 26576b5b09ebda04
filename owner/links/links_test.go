package links

import (
	"math/bits"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// The search finds a largest group in every pattern among six owners, and keeps to that group once the other
// owners have withdrawn.
func TestLawLargestGroup(t *testing.T) {
	owners := []int{0, 1, 2, 3, 4, 5}
	for pattern := range 1 << 15 {
		var brokenTo [6]uint
		bit := 0
		for a := range owners {
			for b := range a {
				isBroken := uint(pattern >> bit & 1)
				brokenTo[a] |= isBroken << b
				brokenTo[b] |= isBroken << a
				bit++
			}
		}
		connected := func(set uint) bool {
			return !slices.ContainsFunc(owners, func(a int) bool { return set>>a&1 == 1 && brokenTo[a]&set != 0 })
		}
		want := 0
		for set := range uint(1 << 6) {
			if connected(set) {
				want = max(want, bits.OnesCount(set))
			}
		}
		search := func(serving uint) (set uint) {
			s := groupSearch{
				owners:  owners,
				apart:   func(a, b int) bool { return brokenTo[a]>>b&1 == 1 },
				serving: func(a int) bool { return serving>>a&1 == 1 },
			}
			for _, a := range s.largest() {
				set |= 1 << a
			}
			return set
		}
		got := search(1<<6 - 1)
		if !connected(got) || bits.OnesCount(got) != want || search(got) != got {
			t.Fatalf("broken links %06b: found %06b and then %06b; want the same %d owners", brokenTo, got, search(got), want)
		}
	}
}

// A network runs one table for each member. All messages arrive within the beat.
type network struct {
	now     int64
	members []Member
	tables  map[membership.NodeID]*Table
	cut     []string // such as "ab"
}

func newNetwork(names string) *network {
	n := &network{now: int64(time.Hour), tables: map[membership.NodeID]*Table{}}
	for _, name := range names {
		id := membership.NodeID(name)
		n.members = append(n.members, Member{ID: id, Owner: true, Serving: true, Shown: true})
		n.tables[id] = NewTable(time.Minute)
	}
	return n
}

func (n *network) works(route ...membership.NodeID) bool {
	for i, to := range route[1:] {
		if slices.Contains(n.cut, string(min(route[i], to)+max(route[i], to))) {
			return false
		}
	}
	return true
}

// run cuts exactly these links for some seconds.
func (n *network) run(seconds int, cut ...string) {
	n.cut = cut
	for range 10 * seconds {
		n.now += int64(time.Second / 10)
		for i := range n.members {
			n.beat(&n.members[i])
		}
	}
}

func (n *network) beat(self *Member) {
	table := n.tables[self.ID]
	for _, m := range n.members {
		if !m.Dead && !n.works(self.ID, m.ID) {
			table.Suspect(m.ID, m.Boot)
		}
	}
	plan := table.Beat(n.now, *self, n.members, 0)
	self.Serving = !table.Withdrawn()
	for _, id := range plan.RelayedProbes {
		if n.works(table.Route(id)...) {
			table.Answered(n.now, id, false)
		}
	}
	for _, id := range plan.Probes {
		if n.works(self.ID, id) {
			table.Answered(n.now, id, true)
		}
	}
	for _, id := range plan.Recipients {
		for _, report := range plan.Notices {
			if report.Node != id && n.works(self.ID, id) {
				n.tables[id].Learn(n.now, report)
			}
		}
	}
}

func (n *network) wantServing(t *testing.T, want string) {
	t.Helper()
	got := ""
	for _, m := range n.members {
		if m.Serving {
			got += string(m.ID)
		}
	}
	if got != want {
		t.Fatalf("%s serve, want %s", got, want)
	}
}

func TestOneBrokenLink(t *testing.T) {
	n := newNetwork("abc")
	n.run(2, "ab")
	route := n.tables["a"].Route("b")
	if !slices.Equal(route, []membership.NodeID{"a", "c", "b"}) {
		t.Errorf("the route is %v", route)
	}
	n.wantServing(t, "abc")
	n.run(3, "ab")
	n.wantServing(t, "ac")
	n.run(30)
	n.wantServing(t, "abc")
	for id, table := range n.tables {
		if !table.Empty() || table.Busy() {
			t.Errorf("%s still has work: %+v", id, table)
		}
	}
}

func TestAFlappingLinkStopsMovingCounters(t *testing.T) {
	n := newNetwork("abc")
	n.run(8, "ab")
	n.run(8)
	n.wantServing(t, "abc")
	for range 5 {
		n.run(8, "ab")
		n.run(8)
		n.wantServing(t, "ac")
	}
}

func TestNobodyWithdrawsWithoutAConnectedMajority(t *testing.T) {
	n := newNetwork("abcd")
	n.run(20, "ab", "cd")
	n.wantServing(t, "abcd")
}

func TestOnlyAMajorityCutsMembersOff(t *testing.T) {
	n := newNetwork("abcde")
	n.run(8, "ad", "bd", "cd", "ae", "be", "ce")
	if !n.tables["a"].CutOff("d") || n.tables["d"].Ignored("a") {
		t.Errorf("a has cut off d: %v; d ignores a: %v", n.tables["a"].CutOff("d"), n.tables["d"].Ignored("a"))
	}
	n.wantServing(t, "abcde")
	n.run(2, "ad", "bd", "cd", "ae", "be")
	if n.tables["a"].Ignored("d") {
		t.Error("a ignores d, which it reaches through c and e")
	}
}

func TestAMinorityWithdrawsBeforeTheSplitWaitEnds(t *testing.T) {
	n := newNetwork("abcde")
	split := []string{"ad", "bd", "cd", "ae", "be", "ce"}
	n.run(50, split...)
	n.wantServing(t, "abcde")
	n.run(10, split...)
	n.wantServing(t, "abc")
	n.run(3, append(split, "ab", "ac")...)
	if !n.tables["b"].CutOff("d") {
		t.Error("d is back because a has stalled")
	}
}

func TestTheLastOwnerReturnsAtOnce(t *testing.T) {
	n := newNetwork("abc")
	n.run(8, "ac", "bc")
	n.wantServing(t, "ab")
	n.members[0].Dead, n.members[1].Dead = true, true
	n.run(1, "ac", "bc")
	n.wantServing(t, "abc")
}

func TestADeadMemberGetsNoMoreProbes(t *testing.T) {
	n := newNetwork("abc")
	n.run(2, "ac", "bc")
	n.members[2].Dead, n.members[2].Shown = true, false
	n.run(5, "ac", "bc")
	if a := n.tables["a"]; a.Busy() || !a.CutOff("c") {
		t.Errorf("a is busy: %v; c is cut off: %v", a.Busy(), a.CutOff("c"))
	}
}
