package joining

import (
	"context"
	"time"
)

const (
	// A node becomes an owner if the cluster keeps at least ownFrom of its capacity, and steps back if it keeps at most
	// stepBackAt. The gap between the two keeps counters from moving to and fro.
	ownFrom    = 0.9
	stepBackAt = 0.5
	// ownBesideOneFrom replaces ownFrom beside a single larger owner, whose counters would otherwise have no replicas.
	ownBesideOneFrom = 0.75
	// StepBackAfter is how long the larger owners must have served before a small owner leaves its counters to them.
	StepBackAfter = 30 * time.Second
)

// wouldShrinkCluster reports whether this node should not become an owner now.
func (j *Joiner) wouldShrinkCluster() bool { return CostsTooMuch(j.cfg.CapacityKept()) }

// CostsTooMuch judges the results of capacityKept.
func CostsTooMuch(ratio float64, larger int) bool {
	if larger == 1 {
		return ratio < ownBesideOneFrom
	}
	return ratio < ownFrom
}

// ownOrStaySpare returns when the node has the counters that it owns, which are none for a spare.
func (j *Joiner) ownOrStaySpare(ctx context.Context) error {
	j.spare.Store(j.wouldShrinkCluster())
	if j.spare.Load() {
		j.cfg.Logger.Info("this node has less memory than the others, so it only forwards checks until they leave")
		return nil
	}
	return j.cfg.Driver.Serve(ctx)
}

// isNeeded reports whether this node is a spare that should become an owner.
func (j *Joiner) isNeeded() bool { return j.spare.Load() && !j.wouldShrinkCluster() }

// reviewRole turns a spare into an owner, or an owner into a spare, if the members have changed enough.
func (j *Joiner) reviewRole(ctx context.Context, now time.Time) error {
	if j.isNeeded() {
		j.spare.Store(false)
		j.cfg.Logger.Info("the cluster no longer has more room without this node, so it takes over counters")
		return j.cfg.Driver.Serve(ctx)
	}
	ratio, larger := j.cfg.CapacityKept()
	switch {
	case j.spare.Load() || ratio > stepBackAt || larger < 2: // a single owner would have no replicas
		j.tooSmallSince = time.Time{}
	case j.tooSmallSince.IsZero():
		j.tooSmallSince = now
	case now.Sub(j.tooSmallSince) >= StepBackAfter:
		j.spare.Store(true)
		j.cfg.Logger.Info("this node has much less memory than the others, so it hands its counters to them and only forwards checks")
		j.cfg.Driver.StepBack()
	}
	return nil
}
