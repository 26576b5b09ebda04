package joining

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/membership"
)

func TestWhichNodesWouldShrinkTheCluster(t *testing.T) {
	members := func(count int, memory uint16, state membership.State) []membership.Member {
		return slices.Repeat([]membership.Member{{Owner: true, State: state, Memory: memory}}, count)
	}
	owners := func(count int, memory uint16) []membership.Member { return members(count, memory, membership.Serving) }
	for name, tt := range map[string]struct {
		memory  uint16
		others  []membership.Member
		shrinks bool
	}{
		"a job":                      {8, owners(2, 64), true},
		"a job beside one instance":  {32, owners(1, 64), true},
		"three jobs":                 {8, slices.Concat(owners(2, 64), members(2, 8, membership.Joining)), true},
		"a job during a rollout":     {32, slices.Concat(owners(2, 64), members(4, 64, membership.Joining)), true},
		"enough smaller pods":        {32, slices.Concat(owners(2, 64), members(2, 32, membership.Joining)), false},
		"a slightly smaller machine": {980, owners(20, 1000), false},
		"the same memory":            {64, owners(2, 64), false},
		"explicit settings":          {8, owners(2, 0), false},
		"the owners leave":           {8, members(2, 64, membership.Draining), false},
	} {
		if ratio, larger := capacityKept(tt.memory, tt.others); costsTooMuch(ratio, larger) != tt.shrinks {
			t.Errorf("%s: the cluster keeps %.2f of its capacity", name, ratio)
		}
	}
}
