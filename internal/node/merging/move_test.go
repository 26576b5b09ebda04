package merging

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/membership"
	"pgregory.net/rapid"
)

// largerCluster outnumbers a node and one other member.
var largerCluster = members{serving("x", highSeed), serving("y", highSeed), serving("z", highSeed)}

func TestWhichClusterWins(t *testing.T) {
	me := serving("me", ourSeed)
	for name, test := range map[string]struct {
		self        membership.Member
		others      members
		outnumbered bool
		want        uint64
	}{
		"alone":                             {me, nil, false, ourSeed},
		"the larger cluster":                {me, members{serving("x", highSeed), serving("y", highSeed)}, true, highSeed},
		"not the smaller cluster":           {me, members{serving("a", ourSeed), serving("x", lowSeed)}, false, ourSeed},
		"the lower seed in a tie":           {me, members{serving("x", lowSeed)}, true, lowSeed},
		"not the higher seed in a tie":      {me, members{serving("x", highSeed)}, false, ourSeed},
		"forwarders do not count":           {me, members{forwarder(serving("x", lowSeed))}, false, ourSeed},
		"joining members do not count":      {me, members{joining("x", lowSeed)}, false, ourSeed},
		"no seed means that of the secret":  {me, members{serving("a", 0), serving("x", lowSeed)}, false, ourSeed},
		"any owner, for a node that joins":  {joining("me", ourSeed), members{serving("x", highSeed)}, true, highSeed},
		"a disk's seed while nobody serves": {joining("me", 0), members{joining("x", highSeed)}, false, highSeed},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testConfig(), test.self, test.others...)
			if got := w.cluster.Outnumbered(); got != test.outnumbered {
				t.Errorf("Outnumbered is %v", got)
			}
			w.cluster.AdoptSeed(t.Context())
			if w.seed() != test.want {
				t.Errorf("the seed is %d, want %d", w.seed(), test.want)
			}
			if test.want == ourSeed {
				w.expectSteps()
			}
		})
	}
}

func TestAForwarderKeepsItsClusterWhileItSeesNoOwner(t *testing.T) {
	w := newWorld(t, testConfig(), forwarder(joining("me", 0)), largerCluster...)
	w.cluster.AdoptSeed(t.Context())
	w.see()
	if w.seed() != highSeed || w.cluster.Outnumbered() {
		t.Errorf("the seed is %d, and Outnumbered is %v", w.seed(), w.cluster.Outnumbered())
	}
}

// In whichever order the nodes of several clusters look, those of the largest cluster stay, and all others move once.
func TestLawAllNodesEndInTheLargestCluster(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		seeds := rapid.SliceOfN(rapid.Uint64Range(1, 4), 1, 7).Draw(rt, "seeds")
		sizes := map[uint64]int{}
		var all members
		for i, seed := range seeds {
			sizes[seed]++
			all = append(all, serving(membership.NodeID(fmt.Sprint(i)), seed))
		}
		winner := slices.MinFunc(seeds, func(a, b uint64) int { return cmp.Or(sizes[b]-sizes[a], cmp.Compare(a, b)) })
		for _, self := range rapid.Permutation(slices.Clone(all)).Draw(rt, "order") {
			cfg := testConfig()
			cfg.SecretBirth.Seed = self.Seed
			w := newWorld(t, cfg, self, all...)
			if got := w.cluster.Outnumbered(); got != (self.Seed != winner) {
				rt.Fatalf("Outnumbered is %v at %s, but seed %d wins", got, self.ID, winner)
			}
			w.cluster.AdoptSeed(t.Context())
			if w.seed() != winner || w.self.Seed != winner {
				rt.Fatalf("%s has seed %d and announces %d, want %d", self.ID, w.seed(), w.self.Seed, winner)
			}
			if rapid.Bool().Draw(rt, "the others hear of it") {
				all[slices.Index(all, self)] = w.self
			}
		}
	})
}

func TestANodeThatLeavesMovesToTheClusterThatRemains(t *testing.T) {
	for name, test := range map[string]struct {
		others members
		want   live.Birth
	}{
		"nobody remains":               {members{joining("x", highSeed), forwarder(serving("y", highSeed))}, ourBirth},
		"its own cluster remains":      {members{serving("a", ourSeed), serving("x", highSeed)}, ourBirth},
		"it would win only by staying": {members{serving("x", highSeed)}, highBirth},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testConfig(), serving("me", ourSeed), test.others...)
			w.births[highSeed] = highBirth
			w.cluster.AdoptSeedToLeave()
			if w.seed() != test.want.Seed || w.cluster.Birth() != test.want {
				t.Errorf("the seed is %d and the record %v, want %v", w.seed(), w.cluster.Birth(), test.want)
			}
		})
	}
}

// Calls wait before the seed changes, and until the counters are in the table again. The other members hear of the
// seed only when the node can give them its counters.
func TestTheStepsOfAMove(t *testing.T) {
	inWorld(t, largerCluster, func(t *testing.T, w *world) {
		w.addCounter("alice", time.Hour)
		w.cluster.AdoptSeed(t.Context())
		w.expectSteps("moving true", "detach from 10 to 20", "relocate holds", "carry", "carried", "moving false",
			"announce seed 20", "reload disk")
	})
	inWorld(t, largerCluster, func(t *testing.T, w *world) {
		w.cluster.AdoptSeed(t.Context())
		w.expectSteps("moving true", "detach from 10 to 20", "relocate holds", "carry", "moving false",
			"announce seed 20", "reload disk")
	})
}

func TestSlowSharesDelayOnlyTheEndOfAMove(t *testing.T) {
	inWorld(t, largerCluster, func(t *testing.T, w *world) {
		began := time.Now()
		w.during["detach from 10 to 20"] = func() { time.Sleep(time.Second) } // a reset in this second counts
		w.during[fmt.Sprint("rehash shares for 20, reset since ", began.UnixNano())] = func() { time.Sleep(time.Minute) }
		var announced time.Duration
		w.during["announce seed 20"] = func() { announced = time.Since(began) }
		w.cluster.AdoptSeed(t.Context())
		if ended := time.Since(began); announced != time.Second || ended != time.Second+time.Minute {
			t.Errorf("the seed was announced after %v, and the move ended after %v", announced, ended)
		}
	})
}

func TestTheDriverHearsOnlyOfItsOwnCluster(t *testing.T) {
	others := members{serving("a", ourSeed), joining("b", 0), serving("x", highSeed), joining("y", highSeed)}
	w := newWorld(t, testConfig(), serving("me", ourSeed), others...)
	if want := (members{others[0], others[1], w.self}); !slices.Equal(w.shown.Members, want) {
		t.Errorf("the driver has the members %v, want %v", w.shown.Members, want)
	}
	for _, from := range []membership.NodeID{"a", "b", "x", "y", "unknown"} {
		w.cluster.Receive(from, 1, nil)
	}
	w.expectSteps("receive from a", "receive from b", "receive from unknown")
}
