package play

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/relay"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// regions are what a run with several clusters has beside them.
type regions struct {
	links  *relay.Links
	all    map[string]*listing
	listed map[string]*listing // those of them that the operator has put on the list
}

// listing is a region as the rules name it.
type listing struct {
	Weight  int      `json:"weight"`
	Connect []string `json:"connect"`
	Gone    bool     `json:"gone,omitempty"`
}

// bootRegions makes a place for all regions first, because each has to know where the others will be.
func (st *stage) bootRegions(ctx context.Context) error {
	st.regions = regions{relay.New(st.LinkDelay), map[string]*listing{}, map[string]*listing{}}
	for _, r := range st.Regions {
		if err := st.addRegion(r); err != nil {
			return err
		}
	}
	return st.startRegions(ctx, slices.Sorted(maps.Keys(st.regions.listed))...)
}

// addRegion adds its nodes.
func (st *stage) addRegion(r scenario.Region) error {
	l := &listing{Weight: r.Weight}
	for range st.Options.Nodes {
		n, err := st.cluster.Add(cluster.Variant{Region: r.Name, Binary: st.Builds[st.From]})
		if err != nil {
			return err
		}
		address, err := st.regionAddress(n)
		if err != nil {
			return err
		}
		l.Connect = append(l.Connect, address)
	}
	if st.regions.all[r.Name] = l; !r.Later {
		st.regions.listed[r.Name] = l
	}
	return st.cluster.AddRegion(r.Name)
}

// regionAddress returns where other regions connect to the node. That is a relay, unless the node has its own network
// namespace, in which the harness has no address.
func (st *stage) regionAddress(n *cluster.Node) (string, error) {
	if st.Net != scenario.Loopback {
		return n.RegionAddress(), nil
	}
	return st.regions.links.To(n.RegionAddress())
}

// startRegions starts the first node of each region, and then the others.
func (st *stage) startRegions(ctx context.Context, names ...string) error {
	var first, others []*cluster.Node
	for _, name := range names {
		rules, err := st.regionRules(name)
		if err != nil {
			return err
		}
		nodes := cluster.Of(name, st.cluster.Nodes())
		for _, n := range nodes {
			n.Change(func(v *cluster.Variant) { v.Rules = rules })
		}
		first, others = append(first, nodes[0]), append(others, nodes[1:]...)
	}
	for _, nodes := range [][]*cluster.Node{first, others} {
		if err := st.bring(ctx, nodes...); err != nil {
			return err
		}
	}
	return st.settle(ctx, bootTime)
}

// regionRules writes the rule file of a region: it lists itself, also before the others do.
func (st *stage) regionRules(name string) (string, error) {
	listed := maps.Clone(st.regions.listed)
	listed[name] = st.regions.all[name]
	list, err := json.Marshal(listed)
	if err != nil {
		return "", err
	}
	return st.cluster.WriteRules(name, fmt.Appendf(st.keys.Rules(nil), "regions: %s\n", list))
}

func (st *stage) region(ctx context.Context, r *scenario.RegionStep) error {
	switch r.Do {
	case scenario.StartRegion:
		return st.startRegions(ctx, r.Name)
	case scenario.KillRegion:
		nodes := cluster.Of(r.Name, st.cluster.Running())
		if err := st.end(ctx, true, nodes); err != nil {
			return err
		}
		return gone(ctx, exitTime, nodes)
	}
	l := st.regions.all[r.Name]
	l.Gone, st.regions.listed[r.Name] = r.Do == scenario.GoneRegion, l
	st.noteStep()
	return st.tellRegions(ctx)
}

// tellRegions gives the list to one node of each cluster. One that does not take it breaks a promise.
func (st *stage) tellRegions(ctx context.Context) error {
	list, err := json.Marshal(st.regions.listed)
	if err != nil {
		return err
	}
	for _, nodes := range cluster.ByRegion(st.cluster.Running()) {
		if err := nodes[0].SetRegions(ctx, list); err != nil {
			return stuck{err}
		}
	}
	return nil
}

// setLinks leaves a note and no history.Cut, which would excuse extra admissions.
func (st *stage) setLinks(to scenario.Links) {
	st.noteStep()
	if to == scenario.LinksCut {
		st.regions.links.Cut()
	} else {
		st.regions.links.Heal()
	}
}

// endpoints are those that clients choose from, each as often as the load weighs its region.
func (st *stage) endpoints() []load.Endpoint {
	if fleet := st.fleet.Load(); fleet != nil {
		return fleet.Endpoints()
	}
	ready, l := st.cluster.Endpoints(), st.demand.Load()
	only := st.only.Load()
	if only != nil {
		return slices.DeleteFunc(ready, func(e load.Endpoint) bool { return e.Node != only.Number })
	}
	if l == nil || len(l.Regions) == 0 {
		return ready
	}
	var weighed []load.Endpoint
	nodes := st.cluster.Nodes()
	for _, e := range ready {
		for range l.Regions[nodes[e.Node].Region] {
			weighed = append(weighed, e)
		}
	}
	return weighed
}

// regionsOfNodes names each node's region, by its number.
func (st *stage) regionsOfNodes() map[int]string {
	all := map[int]string{}
	for _, n := range st.cluster.Nodes() {
		all[n.Number] = n.Region
	}
	return all
}
