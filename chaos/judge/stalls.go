package judge

import (
	"slices"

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

// stallsWithKill returns the stalls during which a node was killed. A call that timed out in such a stall may still
// have been in flight between the nodes at the kill, so it may be counted twice.
func stallsWithKill(events []history.Event) stretches {
	return slices.DeleteFunc(stalls(events), func(s stretch) bool {
		return !slices.ContainsFunc(events, func(e history.Event) bool {
			return e.Kind == history.Killed && s.from <= e.At && e.At <= s.to
		})
	})
}
