package links

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

// A graph is the cluster's links according to the current notices. It numbers the members by their order.
type graph struct {
	members []Member
	index   map[membership.NodeID]int
	// names[a][b] is true if a reports its link to b. The row is nil if a has no notice.
	names     [][]bool
	withdrawn []bool
}

func newGraph(members []Member, notices []Notice) *graph {
	g := &graph{
		members:   members,
		index:     make(map[membership.NodeID]int, len(members)),
		names:     make([][]bool, len(members)),
		withdrawn: make([]bool, len(members)),
	}
	for i, m := range members {
		g.index[m.ID] = i
	}
	for _, r := range notices {
		from := g.index[r.Node]
		g.withdrawn[from] = r.Withdrawn
		g.names[from] = make([]bool, len(members))
		for _, id := range r.Broken {
			to, known := g.index[id]
			if known {
				g.names[from][to] = true
			}
		}
	}
	return g
}

func (g *graph) reported(by, to int) bool { return g.names[by] != nil && g.names[by][to] }

// routesFrom returns a shortest route to each member that has any. A link is assumed to work unless one of
// its ends reports it.
func (g *graph) routesFrom(self membership.NodeID) map[membership.NodeID][]membership.NodeID {
	routes := map[membership.NodeID][]membership.NodeID{self: {self}}
	start := g.index[self]
	seen := make([]bool, len(g.members))
	seen[start] = true
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		for i := range g.members {
			to := (start + i) % len(g.members) // different nodes prefer different relays
			if seen[to] || g.reported(from, to) || g.reported(to, from) {
				continue
			}
			seen[to] = true
			m := g.members[to]
			routes[m.ID] = append(slices.Clone(routes[g.members[from].ID]), m.ID)
			if !m.gone() {
				queue = append(queue, to)
			}
		}
	}
	return routes
}
