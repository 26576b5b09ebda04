package judge

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// stalls returns the times during which any node was stalled. A check may then miss its deadline, because it needs
// the node that it asked, the owner and the replica node. A stall never excuses lost usage.
func stalls(events []history.Event) (all stretches) {
	for _, e := range events {
		if e.Kind == history.Stalled {
			all = append(all, stretch{e.At, e.At + e.Took + signalTime})
		}
	}
	return all
}

// backlogTime is how long after a stall an owner may still be answering the checks that waited.
const backlogTime = int64(100 * time.Millisecond)

// stallsWithKill returns the stalls during which, or just after which, a node was killed. A call that timed out in such
// a stall may have been replicated but not confirmed at the kill, so it may be counted twice.
func stallsWithKill(events []history.Event) stretches {
	return slices.DeleteFunc(stalls(events), func(s stretch) bool {
		return !slices.ContainsFunc(events, func(e history.Event) bool {
			return e.Kind == history.Killed && s.from <= e.At && e.At <= s.to+backlogTime
		})
	})
}
