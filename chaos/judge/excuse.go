package judge

import (
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// excuses are the events that may let through more than a limit, for bounds that say extra: by_events. A key is
// excused U for each that fell into its life: a process was killed or stopped, or a node was cut off for less than the
// split wait.
type excuses stretches

// healing is how long after a cut its sides may still not know of each other.
const healing = int64(20e9)

func excusesOf(events []history.Event) excuses {
	all := cutPeriods(events, healing)
	paused := map[int]int64{}
	for _, e := range events {
		switch e.Kind {
		case history.Killed:
			all = append(all, stretch{e.At, e.At})
		case history.Paused:
			paused[e.Node] = e.At
		case history.Resumed:
			all = append(all, stretch{paused[e.Node], e.At})
		}
	}
	return excuses(all)
}

// of is what a key of the class may have been admitted beyond A in a life from its
// first call to its last return.
func (e excuses) of(class *scenario.Class, first, last int64) (excused int64) {
	for _, s := range e {
		if s.from <= last && first <= s.to {
			excused += class.Slack()
		}
	}
	return excused
}
