package judge

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// A Rollout is the period of a step rollout, on the history's clock.
type Rollout struct{ From, To int64 }

// active returns the part of a rollout from the first start of a process to the last start or exit. Before and after
// it, the platform only sets up and removes pods, and the checks of that quiet time would dilute a bound.
func (r Rollout) active(events []history.Event) stretch {
	changes := slices.DeleteFunc(slices.Clone(events), func(e history.Event) bool {
		isChange := e.Kind == history.Started || e.Kind == history.Exited
		return !isChange || e.At < r.From || e.At > r.To
	})
	if len(changes) == 0 {
		return stretch{}
	}
	return stretch{changes[0].At, changes[len(changes)-1].At}
}

// rollouts judges the checks that no owner decided, for each rollout alone.
func (c *Case) rollouts(events []history.Event) (lines []Line) {
	const name = "checks without an owner's verdict"
	if len(c.Rollouts) == 0 {
		return []Line{bound("rollout: "+name, 0, 1, "there was no rollout, which proves nothing")}
	}
	for i, r := range c.Rollouts {
		active := r.active(events)
		line := c.unansweredIn(fmt.Sprintf("rollout %d: %s", i+1, name), active.from, active.to, *c.Bounds.UnansweredInRollout)
		line.Note += fmt.Sprintf(", from %s to %s", moment(active.from), moment(active.to))
		lines = append(lines, line)
	}
	return lines
}
