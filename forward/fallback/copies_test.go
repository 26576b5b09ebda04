package fallback

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

const partitions = 32

func historyRing(t *testing.T, ids ...membership.NodeID) *ring.Ring {
	t.Helper()
	r, err := ring.New(ring.Params{Partitions: partitions, VirtualNodes: 20, Load: 1.25}, ids)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func hourly(t *testing.T, n int64) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: n, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func sorted(nodes ...membership.NodeID) []membership.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}

// While a partition may be changing hands, its copies are on the living owners and standbys of both rings. At any other
// time, only the standby has a copy.
func TestLawNodesHaveTheCopies(t *testing.T) {
	const changed = int64(time.Hour)
	before, after := historyRing(t, "a", "b", "c", "gone"), historyRing(t, "a", "b", "c", "d", "e")
	h := History{}.With(before, 1).With(after, changed).With(after, changed+1)
	ended := changed + int64(TakeoverTime)
	if !h.IsNew(ended-1) || h.IsNew(ended) {
		t.Errorf("the ring is not new for %v", TakeoverTime)
	}
	for p := range partitions {
		ownerNode, formerOwner := after.OwnerID(p), before.OwnerID(p)
		usual := sorted(after.Node(after.Standby(p)))
		moving := usual
		if ownerNode != formerOwner {
			moving = sorted(usual[0], ownerNode, formerOwner, before.Node(before.Standby(p)))
			moving = slices.DeleteFunc(moving, func(id membership.NodeID) bool { return id == "gone" })
		}
		for name, c := range map[string]struct{ got, want []membership.NodeID }{
			"during the takeover": {h.Nodes(p, ended-1, false), moving},
			"after the takeover":  {h.Nodes(p, ended, false), usual},
			"in a slow takeover":  {h.Nodes(p, ended, true), moving},
		} {
			if slices.Sort(c.got); !slices.Equal(c.got, c.want) || h.Owner(p) != ownerNode {
				t.Errorf("partition %d %s: %v, want %v", p, name, c.got, c.want)
			}
		}
	}
}

func TestAYoungOwnerHasTwoPossibleStandbys(t *testing.T) {
	cohorts := map[membership.NodeID]int{"b": 1, "c": 1}
	r := historyRing(t, "a", "b", "c").WithCohorts(func(id membership.NodeID) int { return cohorts[id] })
	h := History{}.With(r, 1)
	most := 0
	for p := range partitions {
		want := sorted(r.Node(r.PreferredStandby(p)), r.Node(r.Standby(p)))
		if got := h.Standbys(p); len(got) != len(want) || !slices.Equal(sorted(got...), want) {
			t.Errorf("partition %d: %v, want %v", p, got, want)
		}
		most = max(most, len(want))
	}
	if most != 2 {
		t.Error("no partition has two")
	}
}

func TestAHistoryWithoutOwners(t *testing.T) {
	empty := History{}.With(historyRing(t), 1)
	for name, h := range map[string]History{"no ring": {}, "an empty ring": empty, "one node": empty.With(historyRing(t, "a"), 1)} {
		if h.Nodes(0, 1, true) != nil || h.Standbys(0) != nil || h.IsNew(1) {
			t.Errorf("%s has copies, or is new", name)
		}
	}
}

func TestAHistoryIsBoundedAndImmutable(t *testing.T) {
	var h History
	for i := range 3 * keptRings {
		next := h.With(historyRing(t, membership.NodeID(fmt.Sprint(i))), int64(i))
		h.With(historyRing(t, "other"), -1)
		h = next
		if len(h.earlier) != min(i, keptRings) || i > 0 && h.earlier[len(h.earlier)-1].replacedAt != int64(i) {
			t.Fatalf("after %d rings: %+v", i+1, h.earlier)
		}
	}
}

func TestLook(t *testing.T) {
	rule := hourly(t, 10)
	for name, c := range map[string]struct {
		mode       algorithm.Mode
		kind       algorithm.HoldKind
		cost, want int64
		step       owner.TallyStep
	}{
		"a check":           {algorithm.Take, algorithm.NoHold, 11, 11, owner.TallyTake},
		"a peek":            {algorithm.Peek, algorithm.NoHold, 3, 3, owner.TallyPeek},
		"an estimate":       {algorithm.Take, algorithm.Guess, 3, 3, owner.TallyTake},
		"a larger estimate": {algorithm.Take, algorithm.Guess, 11, 10, owner.TallyTake},
	} {
		call := owner.Call{Partition: 4, Check: 7, Charge: algorithm.Charge{Rule: rule, Mode: c.mode, Cost: c.cost, Hold: algorithm.HoldRef{Serial: 9, Kind: c.kind}}}
		look := Look(&call)
		asks := look.Look && look.Mode == algorithm.Peek && look.Partition == 4 && look.Check == 7 && look.Hold == call.Hold
		if !asks || look.Cost != c.want || look.Step != c.step {
			t.Errorf("%s: %+v", name, look)
		}
	}
}

func TestALookStartsNoBlock(t *testing.T) {
	if look := Look(&owner.Call{Charge: algorithm.Charge{Rule: blockRule(t), Cost: 1}}); look.Step != owner.TallyPeek {
		t.Errorf("%+v", look)
	}
}

func blockRule(t *testing.T) *algorithm.Rule {
	t.Helper()
	rule := hourly(t, 10)
	if err := rule.SetBlockFor(time.Hour); err != nil {
		t.Fatal(err)
	}
	return rule.Block()
}

// In any order, the strictest answer wins, and only a complete copy can allow.
func TestLawOpinion(t *testing.T) {
	answers := []limit.Verdict{{Allowed: true, Remaining: 5}, {Allowed: true, Remaining: 2}, {RetryAfter: time.Second, Remaining: 3}, {RetryAfter: time.Hour, Remaining: 4}}
	if new(Opinion).Denies() {
		t.Error("no answer is a denial")
	}
	for i := range answers {
		for k := range answers {
			for _, firstIsComplete := range []bool{false, true} {
				var o Opinion
				o.Add(&answers[i], firstIsComplete)
				o.Add(&answers[k], false)
				want := answers[max(i, k)]
				if o.Verdict != want || o.Denies() == want.Allowed || o.Decides != (firstIsComplete || !want.Allowed) {
					t.Errorf("answers %d and %d: %+v", i, k, o)
				}
			}
		}
	}
}

func TestShare(t *testing.T) {
	for whole, want := range map[int64]int64{0: 0, 1: 1, 5: 1, 6: 1, 13: 2, 600: 100} {
		if got := Share(hourly(t, whole), 6).Limit; got != want {
			t.Errorf("a sixth of %d is %d, want %d", whole, got, want)
		}
	}
}

func TestTheSharesOfRegionsAndBlocks(t *testing.T) {
	global, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 100, Window: time.Hour, Scope: limit.ScopeGlobal})
	if err != nil {
		t.Fatal(err)
	}
	for own, want := range map[int64]int64{0: 0, 2: 1, 60: 10} {
		if got := Share(global.WithPart(limit.Part{Limit: own, Capacity: own}), 6).Capacity(); got != want {
			t.Errorf("a sixth of a region's %d is %d, want %d", own, got, want)
		}
	}
	if got := Share(blockRule(t), 6).Limit; got != 0 {
		t.Errorf("a share can start %d blocks", got)
	}
}

// strictTable fails the test if a call has no positive cost.
type strictTable struct {
	ShareTable
	t *testing.T
}

func (s strictTable) Decide(now int64, c *owner.Call, v *limit.Verdict) error {
	if c.Cost <= 0 {
		s.t.Errorf("a call costs %d", c.Cost)
	}
	return s.ShareTable.Decide(now, c, v)
}

func TestLimitShare(t *testing.T) {
	const now = int64(time.Hour)
	share := hourly(t, 5)
	for _, c := range []struct{ used, remaining, want int64 }{{0, 9, 5}, {0, 5, 5}, {0, 4, 4}, {1, 0, 0}, {1, 2, 2}, {3, 2, 2}, {4, 2, 1}} {
		table := owner.NewTable(owner.Config{Partitions: 1, Now: func() int64 { return now }})
		table.SetPhase(0, owner.Holding)
		call := owner.Call{Charge: algorithm.Charge{Counter: []byte("alice"), Rule: share, Cost: c.used}}
		var v limit.Verdict
		table.Decide(now, &call, &v)
		LimitShare(strictTable{table, t}, now, &call, share, c.remaining)
		call.Mode, call.Cost = algorithm.Peek, 1
		if table.Decide(now, &call, &v); v.Remaining != c.want {
			t.Errorf("%+v: %d remain", c, v.Remaining)
		}
	}
}
