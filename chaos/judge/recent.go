package judge

import (
	"math"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// recency is when charges were made that may be on no disk: shortly before a node was killed,
// and from shortly before one ended in order, if the bounds excuse those. What is charged then may be
// admitted again, once.
func recency(events []history.Event, b *scenario.Bounds) (all stretches) {
	leaving := map[int]int{} // by node: where its stretch is in all
	for _, e := range events {
		switch {
		case e.Kind == history.Killed && b.Recent > 0:
			all = append(all, stretch{e.At - int64(b.Recent), e.At})
		case e.Kind == history.Terminate && b.Stopping:
			leaving[e.Node] = len(all)
			all = append(all, stretch{e.At - int64(b.Recent), math.MaxInt64})
		case e.Kind == history.Exited:
			if i, ok := leaving[e.Node]; ok {
				all[i].to = e.At
				delete(leaving, e.Node)
			}
		}
	}
	return all
}
