package judge

import (
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

const (
	// asyncLag is how long an async charge may take to reach the replica: 200 ms until the flush, and as
	// much again on a machine that also runs the load.
	asyncLag = int64(400 * time.Millisecond)
	// fenceAfter is how long a node goes on deciding after it was cut off.
	fenceAfter = int64(time.Second)
)

// unflushed returns the most that owners allowed one key of an async class just before nodes failed. The key may
// get that much again. It is 0 for other classes.
func (c *Case) unflushed(class *scenario.Class) (most int64) {
	if class.Durability != scenario.Async {
		return 0
	}
	moments := lastMoments(c.History.Events())
	allowed := map[uint32]int64{}
	for r := range c.History.Records() {
		if r.ByOwner() && r.Allowed && c.Keys.Class(r.Key).Name == class.Name && moments.during(r) {
			allowed[r.Key] += int64(r.Cost)
			most = max(most, allowed[r.Key])
		}
	}
	return most
}

// lastMoments returns the times in which a failed node may have allowed async charges that reached no replica.
func lastMoments(events []history.Event) (all stretches) {
	for _, e := range events {
		switch e.Kind {
		case history.Killed, history.Paused:
			all = append(all, stretch{e.At - asyncLag, e.At})
		case history.Cut:
			all = append(all, stretch{e.At - asyncLag, e.At + fenceAfter})
		}
	}
	return all
}
