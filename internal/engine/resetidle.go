package engine

import "github.com/ringlimit/ringlimit/limit"

// maxIdleResets is how many idle counters one reset empties. Each counter costs a call to its owner and a place in
// every node's record of recent resets, and a rule file may have a thousand tiers.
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

// splitIdle divides the selected gauges into active and idle gauges. Tiers may share a counter under different
// windows, so it drops an idle gauge if any of all the gauges that were read shows the same counter as active.
func splitIdle(selected, all []gauge) (targets resetTargets) {
	skip := map[string]bool{}
	for _, g := range all {
		if !g.isIdleInOtherTier() {
			skip[string(g.winner.Counter)] = true
		}
	}
	for _, g := range selected {
		counter := string(g.winner.Counter)
		switch {
		case !g.isIdleInOtherTier():
			targets.active = append(targets.active, g)
		case !skip[counter] && len(targets.idle) < maxIdleResets:
			targets.idle = append(targets.idle, g)
			skip[counter] = true
		}
	}
	return targets
}
