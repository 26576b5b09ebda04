package engine

import "github.com/ringlimit/ringlimit/limit"

// maxIdleResets is the most idle counters that one reset empties. Each counter costs a call to its owner and a
// place in every node's record of recent resets, and a rule file may have a thousand tiers.
const maxIdleResets = 64

// isIdleInOtherTier reports whether the counter is outside the request's own tier and its owner has seen no usage.
// A global limit is never idle, because it may have usage in other regions.
func (g *gauge) isIdleInOtherTier() bool {
	return g.Tier != "" && !g.unanswered && !g.isUsed() && g.winner.Rule.Scope != limit.ScopeGlobal
}

// resetTargets are the gauges of the counters that a reset empties.
type resetTargets struct {
	active []gauge
	// idle counters are emptied because on_failure may have allowed requests that are not yet reported.
	// They appear neither in the result nor in the log.
	idle []gauge
}

// splitIdle divides the selected gauges into the active gauges and at most maxIdleResets idle gauges. It drops an
// idle gauge if another gauge in read shows usage on the same counter, because tiers may share a counter under
// different windows.
func splitIdle(selected, read []gauge) (targets resetTargets) {
	skip := map[string]bool{}
	for _, g := range read {
		if g.isUsed() || g.unanswered {
			skip[string(g.winner.Counter)] = true
		}
	}
	for _, g := range selected {
		if !g.isIdleInOtherTier() {
			targets.active = append(targets.active, g)
			skip[string(g.winner.Counter)] = true
		}
	}
	for _, g := range selected {
		counter := string(g.winner.Counter)
		if !skip[counter] && len(targets.idle) < maxIdleResets {
			targets.idle = append(targets.idle, g)
			skip[counter] = true
		}
	}
	return targets
}
