package judge

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// signalTime is how much the time of an event may differ from the moment at which the process was hit.
const signalTime = int64(20 * time.Millisecond)

// counted judges whether the usage of each key equals the requests that were allowed, by owners or by on_failure.
// The keys must reach their limits only in the final fill, which then allows exactly what the usage has left.
func (c *Case) counted(t *tally, events []history.Event) []Line {
	inFlight := c.inFlight(events)
	var fallbacks, missing, twice, unexcused, keys int64
	for key, a := range t.accounts {
		fallbacks += a.fallback
		if !a.refused {
			continue
		}
		keys++
		extra := a.owner + a.fallback - Capacity(c.Keys.Class(key))
		missing += max(0, extra)
		twice += max(0, -extra)
		unexcused += max(0, max(extra, -extra)-inFlight[key])
	}
	if fallbacks == 0 || keys == 0 {
		return []Line{bound("fallbacks or used-up keys that were never seen", 0, 1, "the run proves nothing")}
	}
	note := fmt.Sprintf("%d keys; on_failure allowed %d", keys, fallbacks)
	both := bound("… of both, beyond the calls in flight", 0, unexcused, "")
	if c.Bounds.Miscounted != (scenario.Share{}) {
		allowed := c.allowedUnderLoad()
		both = bound("… both together", c.Bounds.Miscounted.Of(allowed), missing+twice, "of %d allowed requests", allowed)
	}
	beyond := figure("usage beyond the allowed requests", twice, "")
	if c.Bounds.NeverTwice {
		beyond = bound("usage beyond the allowed requests", 0, twice, "")
	}
	return []Line{
		figure("allowed requests that the usage lacks", missing, note),
		beyond,
		both,
	}
}

// allowedUnderLoad returns the cost of the allowed requests. It leaves out the fills, which only measure the usage.
func (c *Case) allowedUnderLoad() (cost int64) {
	for r := range c.History.Records() {
		if r.Allowed && !r.Batched {
			cost += int64(r.Cost)
		}
	}
	return cost
}

// inFlight returns the cost of the calls that were in flight at a failure, by key.
func (c *Case) inFlight(events []history.Event) map[uint32]int64 {
	costs := map[uint32]int64{}
	for r := range c.History.Records() {
		if wasInFlight(r, events) {
			costs[r.Key] += int64(r.Cost)
		}
	}
	return costs
}

// wasInFlight reports whether a call got no verdict from an owner, and was under way when a process was killed or
// paused, or a link was cut.
func wasInFlight(r *history.Record, events []history.Event) bool {
	return !r.ByOwner() && slices.ContainsFunc(events, func(e history.Event) bool {
		failure := e.Kind == history.Killed || e.Kind == history.Paused || e.Kind == history.Cut
		return failure && r.Call <= e.At+e.Took+signalTime && r.Return >= e.At-signalTime
	})
}
