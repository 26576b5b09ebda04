package judge

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// hiccup is the longest outage that a busy machine may cause while the key has an owner.
const hiccup = int64(time.Second)

// recovery judges how long it took, from the start of the step, until a majority of the nodes had an owner for
// every key and kept it.
func (c *Case) recovery(e *Expected) Line {
	during := func(r *history.Record) bool { return e.From <= r.Call && r.Call < e.to() }
	took := map[int]int64{}
	for _, o := range c.outages(during) {
		if o.length() > hiccup {
			took[o.node] = max(took[o.node], o.to-e.From)
		}
	}
	// A node that is not ready gets no checks, so it has no outages either.
	serves := map[int]bool{}
	for r := range c.History.Records() {
		if during(r) && r.ByOwner() && r.Call >= e.to()-quietTime {
			serves[int(r.Node)] = true
		}
	}
	for _, node := range e.Nodes {
		if !serves[node] {
			took[node] = int64(e.For)
		}
	}
	measured := time.Duration(c.atMajority(e.Nodes, took))
	return span(e.name("time without an owner, at a majority"), e.OwnedWithin, measured, "")
}

// ringChanges judges how often the number of owners changed during the step, as a majority of the nodes saw it.
func (c *Case) ringChanges(e *Expected) Line {
	owners := map[int]int{}
	changes := map[int]int64{}
	for _, s := range c.History.Samples() {
		previous, known := owners[s.Node]
		if known && s.Owners != previous && e.From <= s.At && s.At < e.to() {
			changes[s.Node]++
		}
		owners[s.Node] = s.Owners
	}
	return bound(e.name("changes of the ring, at a majority"), int64(*e.RingChanges), c.atMajority(e.Nodes, changes), "")
}

// atMajority returns the smallest value that a majority of the nodes in each region do not exceed.
func (c *Case) atMajority(nodes []int, values map[int]int64) (result int64) {
	byRegion := map[string][]int64{}
	for _, node := range nodes {
		region := c.Regions[node]
		byRegion[region] = append(byRegion[region], values[node])
	}
	for _, all := range byRegion {
		slices.Sort(all)
		result = max(result, all[len(all)/2])
	}
	return result
}
