package driver

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// blocked reports whether a check has to wait before it is counted, because no node would confirm its charge now.
//
// A check normally waits after it is counted. But a check that fails closed would then time out and be denied, and a
// client that keeps trying would use up its quota without a single allowed request. Other checks are still counted
// first, so that the counter stops the client at its limit.
//
// Every call waits while the counters of a second holder are on their way.
func (d *Driver) blocked(now int64, c *owner.Call) bool {
	if d.core.Merging(c.Partition) {
		return true
	}
	if !c.FailsClosed || c.Kind() != owner.KindCheck || isAsync(c) {
		return false
	}
	slack := algorithm.Slack(c.Rule.Spec)
	if slack < 0 || !d.core.Blocked(c.Partition, c.ID, c.Cost, slack) {
		return false
	}
	// A denial needs no replica. But a region whose own part is used up may still have borrowed units.
	return c.Rule.IsPart() || !d.cfg.Table.Refuses(now, c, new(limit.Verdict))
}

func (d *Driver) anyBlocked(now int64, calls []owner.Call) bool {
	for i := range calls {
		if d.blocked(now, &calls[i]) {
			return true
		}
	}
	return false
}

func (d *Driver) anyMerging(group []owner.Call) bool {
	return slices.ContainsFunc(group, func(c owner.Call) bool { return d.core.Merging(c.Partition) })
}

// allFailClosed reports whether a group can be refused without harm. Its caller then sends each call alone, and a call
// that does not fail closed would be counted although the request is denied.
func allFailClosed(group []owner.Call) bool {
	return !slices.ContainsFunc(group, func(c owner.Call) bool { return !c.FailsClosed && !c.Shadow })
}

// decideUnblocked has the table decide a frame, except for the groups with a blocked call. Those get
// owner.ErrNotHolder, and are then handled like the calls for a partition that is changing hands.
func (d *Driver) decideUnblocked(now int64, calls []owner.Call, results []owner.Result) {
	if !d.anyBlocked(now, calls) {
		d.cfg.Table.DecideFrame(now, calls, results)
		return
	}
	for first := 0; first < len(calls); {
		end := owner.GroupEnd(calls, first)
		group := calls[first:end]
		if d.anyMerging(group) || d.anyBlocked(now, group) && allFailClosed(group) {
			for i := first; i < end; i++ {
				results[i] = owner.Result{Err: owner.ErrNotHolder}
			}
		} else {
			d.cfg.Table.DecideFrame(now, group, results[first:end])
		}
		first = end
	}
}
