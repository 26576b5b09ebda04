package joining

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// unreachedTries is how many times in a row the others must fail to connect to a serving node before it
	// withdraws. With heavy packet loss, single attempts fail at all nodes, and no node would be left.
	unreachedTries = 4
	// unreachedPause is the time between those tries. An idle node's fence can close 800 ms after its port
	// becomes unreachable. With three such pauses, the node never withdraws within four seconds.
	unreachedPause = 1100 * time.Millisecond
)

// watch runs while the node serves. It withdraws the node and returns in three cases. The node has met a
// larger cluster with another seed, or nodes that count under old names. Or the others are alive but cannot
// connect to it, so it has stopped deciding, and its counters have no owner.
func (j *Joiner) watch(ctx context.Context) {
	failures := 0
	for j.awaitNextCheck(ctx, failures) {
		j.cfg.Cluster.LearnBirth()
		if j.cfg.Elastic {
			j.warnIfApart(time.Now())
		} else {
			j.warnIfAlone(time.Now())
		}
		if j.cfg.Cluster.Outnumbered() {
			j.cfg.Logger.Warn("found another cluster with the same name and secret, a different counter placement and at least as many nodes; this node is leaving its cluster to join that cluster")
			j.cfg.Driver.Withdraw()
			j.setProgress(Progress{State: Acquiring, Reason: "joining another cluster"})
			return
		}
		if j.cfg.Host.AwaitsConversion() {
			j.cfg.Logger.Warn("found nodes of 0.9.0 that have not converted their counters; this node hands its counters to them, and waits")
			j.cfg.Driver.StepBack()
			return
		}
		if j.reviewRole(ctx, time.Now()) != nil {
			return // join reports the error if it lasts
		}
		var err error
		otherOwner := slices.ContainsFunc(j.cfg.Roster.Others(), membership.Member.Owns)
		if otherOwner && j.cfg.Driver.Fenced() { // the only owner keeps its counters, since nobody could take them
			err = j.askToConnect(ctx, j.cfg.Roster.Others())
		}
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == unreachedTries {
			j.cfg.Driver.Withdraw()
			j.setProgress(j.unreached(err, 0))
			return
		}
	}
}

// awaitNextCheck waits until the next check is due, or until this node is outnumbered or needed. The nodes of a cluster
// should move together, since each has only some of the counters. It reports false if ctx ends.
func (j *Joiner) awaitNextCheck(ctx context.Context, failures int) bool {
	pause := timing.UntilMultiple(time.Now(), decideEvery)
	if failures > 0 {
		pause = unreachedPause
	}
	due := time.After(pause)
	for {
		select {
		case <-j.changed:
			if j.cfg.Cluster.Outnumbered() || j.isNeeded() {
				return true
			}
		case <-due:
			return true
		case <-ctx.Done():
			return false
		}
	}
}
