package merging

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/membership"
	"pgregory.net/rapid"
)

type ids = []membership.NodeID

// The node serves beside a, sees these views, and no merge can end.
func TestWhichOwnersGetTheCalls(t *testing.T) {
	a, x, y := serving("a", ourSeed), serving("x", ourSeed), serving("y", ourSeed)
	aMoved, aLeft := serving("a", highSeed), restarted(serving("a", highSeed))
	for name, test := range map[string]struct {
		views []members
		want  ids
	}{
		"a member joins":                     {[]members{{a, joining("x", 0)}, {a, x}}, ids{"a", "me", "x"}},
		"a member returns":                   {[]members{{}, {a}}, ids{"a", "me"}},
		"a stranger serves":                  {[]members{{a, x}}, ids{"a", "me"}},
		"a stranger stays a stranger":        {[]members{{a, x}, {a, x}, {a, x, y}}, ids{"a", "me"}},
		"a stranger only forwards":           {[]members{{a, forwarder(x)}}, ids{"a", "me"}},
		"a member has restarted elsewhere":   {[]members{{restarted(a)}}, ids{"me"}},
		"a former owner goes":                {[]members{{a, x}, {x}}, ids{"me"}},
		"a member joins during a merge":      {[]members{{a, x}, {a, x, joining("y", 0)}, {a, x, y}}, ids{"a", "me"}},
		"another seed appears":               {[]members{{a, serving("x", highSeed)}}, ids{"a", "me"}},
		"a node comes from another seed":     {[]members{{a, serving("x", highSeed)}, {a, x}}, ids{"a", "me", "x"}},
		"a member takes another seed":        {[]members{{aMoved}}, nil},
		"a member takes it during a merge":   {[]members{{a, x}, {aMoved, x}}, nil},
		"a forwarder takes another seed":     {[]members{{a, forwarder(x)}, {a, forwarder(serving("x", highSeed))}}, ids{"a", "me"}},
		"a member restarts in another place": {[]members{{aLeft}}, ids{"me"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, members{a}, func(t *testing.T, w *world) {
				w.setBusy("me")
				for _, v := range test.views {
					w.see(v...)
					pass(time.Second)
				}
				w.expectCalls(test.want...)
				if whole := read(w, &w.whole).Nodes(); !slices.Equal(whole, read(w, &w.shown).Owners()) {
					t.Errorf("the whole ring has only %v", whole)
				}
				calls := read(w, &w.calls)
				for i, id := range calls.Nodes() {
					if calls.Zone(i) != "zone of "+string(id) {
						t.Errorf("%s is in the zone %q", id, calls.Zone(i))
					}
				}
			})
		})
	}
}

func TestCallsGoToStrangersWhenNoFormerOwnerIsLeft(t *testing.T) {
	a, x := serving("a", ourSeed), serving("x", ourSeed)
	w := newWorld(t, testConfig(), forwarder(serving("me", ourSeed)), a)
	w.see(a, x)
	w.expectCalls("a")
	w.see(x)
	w.expectCalls("x")
}

func TestANodeThatHasNotServedWaitsForNoMerge(t *testing.T) {
	a := serving("a", ourSeed)
	w := newWorld(t, testConfig(), joining("me", ourSeed), a, serving("b", ourSeed))
	w.see(a, serving("b", highSeed), serving("x", ourSeed))
	w.expectCalls("a", "x")

	w.addCounter("alice", time.Hour)
	w.see(append(members{a}, largerCluster...)...)
	w.cluster.AdoptSeed(t.Context())
	w.expectCalls("x", "y", "z")
}

func TestAMemberBecomesAStrangerAfterALongAbsence(t *testing.T) {
	a := serving("a", ourSeed)
	for absence, want := range map[time.Duration]ids{familiarFor: {"a", "me"}, familiarFor + 1: {"me"}} {
		inWorld(t, members{a}, func(_ *testing.T, w *world) {
			w.setBusy("me")
			pass(time.Hour)
			w.see()
			pass(absence)
			w.see(a)
			w.expectCalls(want...)
		})
	}
}

// Members join, serve, drain, vanish, return and restart. None of that begins a merge.
func TestLawTheLifeOfOneClusterHasNoMerge(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newWorld(t, testConfig(), serving("me", ourSeed))
		all := members{joining("a", 0), joining("b", 0), joining("c", 0)}
		w.see(all...)
		isMissing := map[membership.NodeID]bool{}
		for range 30 {
			m := &all[rapid.IntRange(0, len(all)-1).Draw(rt, "member")]
			switch rapid.SampledFrom([]string{"advance", "vanish or return", "restart"}).Draw(rt, "event") {
			case "advance":
				m.State, m.Seed = min(m.State+1, membership.Draining), ourSeed
			case "vanish or return":
				isMissing[m.ID] = !isMissing[m.ID]
			case "restart":
				m.Boot++
				m.State, isMissing[m.ID] = membership.Joining, false
			}
			w.see(slices.DeleteFunc(slices.Clone(all), func(m membership.Member) bool { return isMissing[m.ID] })...)
			if w.calls != w.whole {
				rt.Fatalf("calls go to %v of %v", w.calls.Nodes(), w.whole.Nodes())
			}
		}
	})
}

func TestWhichHintsAreFollowed(t *testing.T) {
	others := append(members{serving("a", ourSeed), joining("b", ourSeed)}, largerCluster...)
	inWorld(t, others, func(t *testing.T, w *world) {
		expectFollowed := func(peer func(membership.NodeID) forward.Peer, want ...membership.NodeID) {
			t.Helper()
			got := slices.DeleteFunc(ids{"b", "unknown", "x"}, func(id membership.NodeID) bool { return peer(id) == nil })
			if !slices.Equal(got, want) {
				t.Errorf("hints lead to %v, want %v", got, want)
			}
		}
		beforeTheMove := read(w, &w.peer)
		expectFollowed(beforeTheMove, "b", "unknown")

		next := membership.NewView(append(members{serving("unknown", highSeed)}, others...))
		write(w, &w.next, &next) // the pool knows the address already
		expectFollowed(beforeTheMove, "b")

		w.see(others...)
		w.setBusy("a")
		w.cluster.AdoptSeed(t.Context())
		expectFollowed(beforeTheMove)
		expectFollowed(read(w, &w.peer))

		pass(longestArrival)
		expectFollowed(read(w, &w.peer), "unknown", "x")
	})
}
