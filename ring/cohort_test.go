package ring

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/membership"
)

func TestPreferredStandbyIsAmongTheOldestCandidates(t *testing.T) {
	params := Params{Partitions: 13, VirtualNodes: 4, Load: 1.25}
	rapid.Check(t, func(t *rapid.T) {
		var ids []membership.NodeID
		zones := map[membership.NodeID]string{}
		cohorts := map[membership.NodeID]int{}
		for i := range rapid.IntRange(2, 6).Draw(t, "members") {
			id := membership.NodeID(fmt.Sprint("n", i))
			ids = append(ids, id)
			zones[id] = rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "zone")
			cohorts[id] = rapid.IntRange(0, 2).Draw(t, "cohort")
		}
		r, err := New(params, ids)
		if err != nil {
			t.Fatal(err)
		}
		r = r.WithCohorts(func(id membership.NodeID) int { return cohorts[id] })
		r = r.WithZones(func(id membership.NodeID) string { return zones[id] })
		for p := range params.Partitions {
			owner, standby := ids[r.Owner(p)], ids[r.PreferredStandby(p)]
			candidates := r.StandbyCandidates(owner, zones[owner])
			oldest := cohorts[slices.MinFunc(candidates, func(a, b membership.NodeID) int { return cohorts[a] - cohorts[b] })]
			switch {
			case oldest >= cohorts[owner] && standby != ids[r.Standby(p)]:
				t.Fatalf("%s has no elders, but prefers %s", owner, standby)
			case oldest < cohorts[owner] && (cohorts[standby] != oldest || !slices.Contains(candidates, standby)):
				t.Fatalf("%s prefers %s among %v", owner, standby, candidates)
			}
		}
	})
}
