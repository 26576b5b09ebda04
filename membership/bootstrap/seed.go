package bootstrap

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// Seed returns the seed by which a node that sees these members has to hash its counters: that of
// the most owners that serve, and of two that as many have the lower. So two clusters that meet
// become one. Where nobody serves it is that of the first started node that remembers one.
// unsaid is the seed of nodes that do not say theirs, and of a cluster that nobody remembers.
func Seed(v membership.View, unsaid uint64) uint64 {
	owners := map[uint64]int{}
	var first membership.Member
	for _, m := range v.Members {
		switch {
		case m.Owns():
			owners[cmp.Or(m.Seed, unsaid)]++
		case m.Owner && m.Seed != 0 && (first.Seed == 0 || m.Boot < first.Boot):
			first = m
		}
	}
	if len(owners) == 0 {
		return cmp.Or(first.Seed, unsaid)
	}
	seed, most := uint64(0), 0
	for s, n := range owners {
		if n > most || n == most && s < seed {
			seed, most = s, n
		}
	}
	return seed
}

// SameCluster reports whether the member has the seed, or may yet take it. One that
// does not is of another cluster, until one of the two has gone over: if they handed each other
// counters, these would be lost.
func SameCluster(m membership.Member, seed, unsaid uint64) bool {
	if m.Seed == 0 {
		return m.State == membership.Joining || seed == unsaid
	}
	return m.Seed == seed
}

// Cluster returns v without the members of other clusters.
func Cluster(self membership.NodeID, v membership.View, seed, unsaid uint64) membership.View {
	return membership.View{Members: slices.DeleteFunc(slices.Clone(v.Members), func(m membership.Member) bool {
		return m.ID != self && !SameCluster(m, seed, unsaid)
	})}
}
