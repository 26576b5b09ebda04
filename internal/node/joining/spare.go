package joining

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/membership"
)

// All owners use only as much memory as the smallest has. So a node of an elastic cluster that would shrink the cluster
// stays a spare: it answers checks like a forwarder, and keeps the state Joining. It becomes an owner when so many larger
// owners have left, or so many spares have come, that the cluster is no longer better off without it.
// A second process is a spare too, in every kind of cluster; see standsBy.

const (
	// A node becomes an owner if the cluster keeps at least ownFrom of its capacity, and steps back if it keeps at most
	// stepBackAt. The gap between the two keeps counters from moving to and fro.
	ownFrom    = 0.9
	stepBackAt = 0.5
	// ownBesideOneFrom replaces ownFrom beside a single larger owner, whose counters would otherwise have no replicas.
	ownBesideOneFrom = 0.75
	// stepBackAfter is how long the larger owners must have served before a small owner leaves its counters to them.
	stepBackAfter = 30 * time.Second
)

// capacityKept compares a cluster in which the nodes with so much memory own counters with a cluster of only the larger
// owners. It returns the ratio of their capacities, and the number of larger owners. The ratio is 1 if there is no choice.
func capacityKept(memory uint16, others []membership.Member) (ratio float64, larger int) {
	smallest := uint16(math.MaxUint16) // of the larger owners
	for _, m := range others {
		if m.Owns() && m.Memory > memory {
			larger++
			smallest = min(smallest, m.Memory)
		}
	}
	if larger == 0 {
		return 1, 0
	}
	all := larger + 1
	for _, m := range others {
		if m.Owner && m.State != membership.Draining && m.Memory >= memory && m.Memory < smallest && !standsBy(m, others) {
			all++
		}
	}
	return budget.Capacity(all, float64(memory)) / budget.Capacity(larger, float64(smallest)), larger
}

// capacityKept is the function of that name for this node.
func (j *Joiner) capacityKept() (ratio float64, larger int) {
	self := j.cfg.Roster.Me()
	if !j.cfg.Elastic || !self.Owner || self.Memory == 0 {
		return 1, 0
	}
	isLarger := func(m membership.Member) bool { return m.Memory > self.Memory }
	if !slices.ContainsFunc(j.cfg.Roster.Others(), isLarger) {
		return 1, 0
	}
	return capacityKept(self.Memory, j.cfg.Host.StayingMembers())
}

// wouldShrinkCluster reports whether this node should not become an owner now.
func (j *Joiner) wouldShrinkCluster() bool { return costsTooMuch(j.capacityKept()) }

// costsTooMuch judges the results of capacityKept.
func costsTooMuch(ratio float64, larger int) bool {
	if larger == 1 {
		return ratio < ownBesideOneFrom
	}
	return ratio < ownFrom
}

// ownOrStaySpare returns when the node has the counters that it owns, which are none for a spare.
func (j *Joiner) ownOrStaySpare(ctx context.Context) error {
	switch {
	case j.standsBy():
		j.cfg.Logger.Info("another process on this host owns counters, so this node only forwards checks until that process stops")
	case j.wouldShrinkCluster():
		j.cfg.Logger.Info("this node has less memory than the others, so it only forwards checks until they leave")
	case j.isBehindFirewall(ctx):
	case ctx.Err() != nil: // the node must not serve for a moment before it drains
		return ctx.Err()
	default:
		j.spare.Store(false)
		return j.cfg.Driver.Serve(ctx)
	}
	j.spare.Store(true)
	return nil
}

// isNeeded reports whether this node is a spare that should become an owner.
func (j *Joiner) isNeeded() bool { return j.spare.Load() && !j.standsBy() && !j.wouldShrinkCluster() }

// reviewRole turns a spare into an owner, or an owner into a spare, if the members have changed enough.
func (j *Joiner) reviewRole(ctx context.Context, now time.Time) error {
	if j.isNeeded() && !j.isBehindFirewall(ctx) && ctx.Err() == nil {
		j.spare.Store(false)
		j.cfg.Logger.Info("this node no longer has a reason to only forward checks, so it takes over counters")
		return j.cfg.Driver.Serve(ctx)
	}
	ratio, larger := j.capacityKept()
	switch {
	case j.spare.Load() || ratio > stepBackAt || larger < 2: // a single owner would have no replicas
		j.tooSmallSince = time.Time{}
	case j.tooSmallSince.IsZero():
		j.tooSmallSince = now
	case now.Sub(j.tooSmallSince) >= stepBackAfter:
		j.spare.Store(true)
		j.cfg.Logger.Info("this node has much less memory than the others, so it hands its counters to them and only forwards checks")
		j.cfg.Driver.StepBack()
	}
	return nil
}
