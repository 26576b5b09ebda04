package transfer

import (
	"math"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// maxGaps is how many gaps a core keeps until they are taken.
	maxGaps = 16
	// recoveryTime is how long the cluster is assumed to need to replace the copies that a departed node had. After
	// that, the node is not to blame for a gap, so nobody waits for it to return.
	recoveryTime = 60_000 * ms
)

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
	gone := c.view.goneOwners(c.now)
	isKnown := slices.ContainsFunc(c.gaps, func(g Gap) bool { return slices.Equal(g.Gone, gone) })
	if len(gone) > 0 && !isKnown {
		c.gaps = append(c.gaps, Gap{c.now, gone})
	}
}

// foundCounters reports whether this node or a source of the round had the partition's counters.
func (c *Core) foundCounters(p int, r *round) bool {
	return c.parts[p].complete || slices.ContainsFunc(r.sources, func(s source) bool { return s.whole })
}

// A departure is a process that owned partitions and is gone.
type departure struct {
	record   Record
	at       int64
	graceful bool // it stopped while it was leaving
}

// lastOwner returns the latest run of a member that was in the ring, or nil. The current run must be gone.
func (m *member) lastOwner(now int64) *departure {
	if !m.hasServed {
		return m.predecessor
	}
	d := &departure{record: m.Record, at: now, graceful: m.wasDraining}
	if m.State == Dead {
		d.at = m.died
	}
	return d
}

// departures returns the owners that are gone. That includes a node that has restarted, because it may have come back
// without its counters.
func (v *view) departures(now int64) (all []departure) {
	for i := range v.members {
		m := &v.members[i]
		d := m.predecessor
		if m.gone(now) {
			d = m.lastOwner(now)
		}
		if d != nil && now-d.at < forgetAfter {
			all = append(all, *d)
		}
	}
	return all
}

// goneOwners returns the owners that have failed at about the same time as the last one to go. If none has, it returns
// those that stopped while they were leaving.
func (v *view) goneOwners(now int64) []Record {
	departures := v.departures(now)
	latest := int64(math.MinInt64)
	for _, d := range departures {
		latest = max(latest, d.at)
	}
	var failed, left []Record
	for _, d := range departures {
		switch {
		case latest-d.at >= recoveryTime:
		case d.graceful:
			left = append(left, d.record)
		default:
			failed = append(failed, d.record)
		}
	}
	if len(failed) == 0 {
		return left
	}
	return failed
}
