package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// maxGaps is how many gaps a core keeps until they are taken.
const maxGaps = 16

// A Gap means that this node took over partitions without their counters, because the members that had them were gone.
type Gap struct {
	At   int64
	Gone []Record // the members that may have the counters
}

// TakeGaps returns the gaps that have occurred since the previous call.
func (c *Core) TakeGaps() []Gap {
	gaps := c.gaps
	c.gaps = nil
	return gaps
}

// InPlace reports whether this node serves, holds all partitions that it owns, and has no counters that another owner
// lacks.
func (c *Core) InPlace() bool {
	return c.Self().State == membership.Serving && len(c.rounds) == 0 && c.Acquiring() == 0 && c.allInPlace()
}

// noteGap records a gap if a round that has just ended found no counters although owners are gone. In a new cluster,
// rounds find nothing either, but nobody is gone.
func (c *Core) noteGap(p int, r *round) {
	if c.foundCounters(p, r) || len(c.gaps) == maxGaps {
		return
	}
	gone := c.goneOwners()
	isKnown := slices.ContainsFunc(c.gaps, func(g Gap) bool { return slices.Equal(g.Gone, gone) })
	if len(gone) > 0 && !isKnown {
		c.gaps = append(c.gaps, Gap{c.now, gone})
	}
}

// foundCounters reports whether this node or a source of the round had the partition's counters.
func (c *Core) foundCounters(p int, r *round) bool {
	pt := &c.parts[p]
	if pt.complete {
		return true
	}
	if !c.upgraded && pt.before != owner.None { // version 0.4.0 does not say when a replica is complete
		return true
	}
	return slices.ContainsFunc(r.sources, func(s source) bool { return s.whole })
}

// goneOwners returns the owners that have failed. If none has, it returns those that stopped while they were leaving.
func (c *Core) goneOwners() []Record {
	var failed, left []Record
	for i := range c.view.members {
		m := &c.view.members[i]
		switch {
		case !m.hasServed || !m.gone(c.now):
		case m.lastState == membership.Draining:
			left = append(left, m.Record)
		default:
			failed = append(failed, m.Record)
		}
	}
	if len(failed) == 0 {
		return left
	}
	return failed
}
