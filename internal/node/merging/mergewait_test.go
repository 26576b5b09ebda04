package merging

import (
	"slices"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// inMerge runs a test with a node that serves beside y, and has just met a and b. Nobody is in place yet.
func inMerge(t *testing.T, test func(*testing.T, *world)) {
	t.Helper()
	inWorld(t, members{serving("y", ourSeed)}, func(t *testing.T, w *world) {
		w.setBusy("a", "b", "me", "y")
		w.see(mergingMembers...)
		pass(0)
		test(t, w)
	})
}

var mergingMembers = members{
	serving("a", ourSeed), serving("b", ourSeed), forwarder(serving("f", ourSeed)), joining("j", 0), serving("y", ourSeed),
}

// In whichever order the owners get their counters, the merge ends with the last of them, and not before.
func TestLawAMergeEndsWhenAllOwnersAreInPlace(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		busy := rapid.Permutation(ids{"a", "b", "me", "y"}).Draw(rt, "order")
		inMerge(t, func(_ *testing.T, w *world) {
			for i := range busy {
				w.expectCalls("me", "y")
				w.setBusy(busy[i+1:]...)
				pass(mergeCheckEvery)
			}
			w.expectCalls("a", "b", "me", "y")
			w.setBusy("me")
			w.see(mergingMembers...) // they are strangers no more
			w.expectCalls("a", "b", "me", "y")
		})
	})
}

func TestFormerOwnersAreAskedFirstAndNobodyConfirmsTwice(t *testing.T) {
	inMerge(t, func(t *testing.T, w *world) {
		w.setBusy("b")
		pass(2 * mergeCheckEvery)
		w.setBusy()
		pass(time.Second)
		if got, want := read(w, &w.asked), (ids{"y", "a", "b", "b", "b"}); !slices.Equal(got, want) {
			t.Errorf("the node has asked %v, want %v", got, want)
		}
	})
}

func TestAConfirmationIsOnlyGoodForOneRing(t *testing.T) {
	withJ := append(members{serving("j", ourSeed)}, slices.Delete(slices.Clone(mergingMembers), 3, 4)...)
	t.Run("the ring changes between two rounds", func(t *testing.T) {
		inMerge(t, func(_ *testing.T, w *world) {
			w.setBusy("b")
			pass(time.Second)
			w.setBusy("y")
			w.see(withJ...)
			pass(time.Second)
			w.expectCalls("me", "y")
		})
	})
	t.Run("the ring changes during the last question", func(t *testing.T) {
		inMerge(t, func(_ *testing.T, w *world) {
			w.during["ask b"] = func() {
				w.setBusy("y")
				w.see(withJ...)
			}
			w.setBusy()
			pass(time.Second)
			w.expectCalls("me", "y")
		})
	})
}

func TestAMergeWaitsForAnOwnerThatGossipHasDropped(t *testing.T) {
	inMerge(t, func(_ *testing.T, w *world) {
		write(w, &w.unseen, members{serving("u", ourSeed)})
		w.setBusy("u")
		pass(time.Second)
		w.expectCalls("me", "y")
	})
}

func TestAMergeThatIsNotConfirmedEndsInTime(t *testing.T) {
	for _, mute := range []bool{false, true} {
		inMerge(t, func(_ *testing.T, w *world) {
			write(w, &w.mute, mute)
			w.setBusy("b")
			pass(70*time.Second - 1)
			w.expectCalls("me", "y")
			pass(1 + mergeCheckEvery)
			w.expectCalls("a", "b", "me", "y")
		})
	}
}

func TestAnAbandonedMergeEndsAtOnce(t *testing.T) {
	inMerge(t, func(_ *testing.T, w *world) {
		w.cluster.AbandonMerge()
		w.expectCalls("a", "b", "me", "y")
	})
}

func TestTheEndOfAMergeDoesNotEndTheMoveThatReplacedIt(t *testing.T) {
	inMerge(t, func(_ *testing.T, w *world) {
		w.during["ask b"] = sync.OnceFunc(func() {
			w.setBusy("me")
			w.cluster.merger.beginMove(time.Now(), nil) // as moveTo does, before the ring changes
		})
		w.setBusy()
		pass(time.Second)
		w.expectCalls()
	})
}

// A node that has moved has no owners until the counters of its former cluster have arrived.
func TestHowLongANodeWaitsAfterItsMove(t *testing.T) {
	const second = time.Second
	for name, test := range map[string]struct {
		mates      members // of its former cluster
		hasCounter bool
		busy       ids
		busyFor    time.Duration
		want       time.Duration
	}{
		"nothing is on its way":            {nil, false, ids{"x"}, time.Hour, 0},
		"a forwarder brings nothing":       {members{forwarder(serving("a", ourSeed))}, false, ids{"a", "x"}, time.Hour, 0},
		"its own counters are on the way":  {nil, true, ids{"me"}, second, second},
		"a new owner is not ready":         {nil, true, ids{"x"}, second, second},
		"a member has yet to move":         {members{serving("a", ourSeed)}, false, ids{"a"}, second, second},
		"a member has yet to serve":        {members{joining("a", highSeed)}, false, ids{"a"}, second, second},
		"a member stays behind for longer": {members{serving("a", ourSeed)}, false, ids{"a"}, time.Hour, 5 * second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, slices.Concat(test.mates, largerCluster), func(t *testing.T, w *world) {
				if test.hasCounter {
					w.addCounter("alice", time.Hour)
				}
				w.during["carry"] = func() { time.Sleep(20 * second) } // this time does not count
				w.setBusy(test.busy...)
				w.cluster.AdoptSeed(t.Context())
				defer time.AfterFunc(test.busyFor-1, func() { w.setBusy() }).Stop()
				if test.want > 0 {
					pass(test.want - 1)
					w.expectCalls()
					pass(1)
				}
				w.expectCalls("me", "x", "y", "z")
			})
		})
	}
}

// While only a part of a cluster has moved, neither part has all counters. But they must not wait for each other forever.
func TestANodeThatStaysBehindDoesNotWaitForLong(t *testing.T) {
	inWorld(t, members{serving("a", ourSeed), serving("b", ourSeed)}, func(_ *testing.T, w *world) {
		w.setBusy("a")
		w.see(serving("a", highSeed), serving("b", ourSeed))
		pass(time.Second)
		w.see(serving("a", highSeed), serving("b", highSeed)) // does not prolong the wait
		pass(4*time.Second - 1)
		w.expectCalls()
		pass(1)
		w.expectCalls("me")
	})
}
