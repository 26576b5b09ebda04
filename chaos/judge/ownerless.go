package judge

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// An outage is a period in which a node got no owner's decision for a key, although clients kept asking.
type outage struct {
	stretch
	node int
}

func (o outage) length() int64 { return o.to - o.from }

func (o outage) describe() string {
	if o.node == history.NoNode {
		return "until " + moment(o.to)
	}
	return fmt.Sprintf("at node %d, until %s", o.node, moment(o.to))
}

// quietTime without any failed check ends all outages at a node. Otherwise a key that is rarely checked
// would join two separate failures into one long outage.
const quietTime = int64(2 * time.Second)

// outages finds the outages among the checks that include selects. Each lasts from its first call to its last.
func (c *Case) outages(include func(*history.Record) bool) (all []outage) {
	byNode := map[int][]*history.Record{}
	for r := range c.History.Records() {
		if include(r) {
			byNode[int(r.Node)] = append(byNode[int(r.Node)], r)
		}
	}
	for node, checks := range byNode {
		slices.SortFunc(checks, byCall)
		all = append(all, outagesAt(node, checks)...)
	}
	return all
}

func outagesAt(node int, checks []*history.Record) (all []outage) {
	ongoing := map[uint32]int{} // indexes into all, by key
	lastFailure := int64(0)
	for _, r := range checks {
		if r.ByOwner() {
			delete(ongoing, r.Key)
			continue
		}
		if r.Call-lastFailure > quietTime {
			clear(ongoing)
		}
		lastFailure = r.Call
		i, ok := ongoing[r.Key]
		if ok {
			all[i].to = r.Call
			continue
		}
		ongoing[r.Key] = len(all)
		all = append(all, outage{stretch{r.Call, r.Call}, node})
	}
	return all
}

// ownerless judges the longest outage while the network is intact. During a cut, some nodes may rightly
// have no owner for as long as it lasts, so only the step expect bounds those outages.
func (c *Case) ownerless(events []history.Event, away absence) []Line {
	cuts := cutPeriods(events, 0)
	intact := c.outages(func(r *history.Record) bool { return !away.during(r) && !cuts.during(r) })
	lines := []Line{longestOutage("time without an owner, longest", c.Bounds.Ownerless, intact)}
	if len(cuts) > 0 {
		cut := c.outages(func(r *history.Record) bool { return !away.during(r) && cuts.during(r) })
		lines = append(lines, longestOutage("… during a cut, at the worst node", 0, cut))
	}
	return lines
}

// unowned judges the longest time in which no node got an owner's decision for a key. In a rollout, such an outage
// can outlast every node that sees a part of it.
func (c *Case) unowned(away absence) Line {
	var checks []*history.Record
	for r := range c.History.Records() {
		if !away.during(r) {
			checks = append(checks, r)
		}
	}
	slices.SortFunc(checks, byCall)
	return longestOutage("time without an owner at any node, longest", c.Bounds.Unowned, outagesAt(history.NoNode, checks))
}

func longestOutage(name string, promised time.Duration, outages []outage) Line {
	length, note := int64(0), ""
	for _, o := range outages {
		if o.length() > length {
			length = o.length()
			note = o.describe()
		}
	}
	return span(name, promised, time.Duration(length), note)
}

// cutPeriods returns the time from each cut until the network healed, plus grace.
func cutPeriods(events []history.Event, grace int64) (all stretches) {
	for _, e := range events {
		switch e.Kind {
		case history.Cut:
			all = append(all, stretch{e.At, math.MaxInt64})
		case history.Healed:
			for i := range all {
				all[i].to = min(all[i].to, e.At+grace)
			}
		}
	}
	return all
}
