package usage

import "github.com/ringlimit/ringlimit/limit"

// maxIdleResets is the most idle counters that one reset empties. Each counter costs a call to its owner and a
// place in every node's record of recent resets, and a rule file may have a thousand tiers.
const maxIdleResets = 64

// isIdleInOtherTier reports whether the counter is outside the request's own tier and its owner has seen no usage.
// A global limit is never idle, because it may have usage in other regions.
func (r *row) isIdleInOtherTier() bool {
	return r.Tier != "" && !r.unanswered && !r.isUsed() && r.winner.Rule.Scope != limit.ScopeGlobal
}

// resetTargets are the rows of the counters that a reset empties.
type resetTargets struct {
	active []row
	// idle counters are emptied because on_failure may have allowed requests that are not yet reported.
	// They appear neither in the result nor in the log.
	idle []row
	// missed is the error to return after the reset, if the search for counters was cut short.
	missed error
	banned bool // the list blocked denies the client, even after the reset

	hidesKey bool // the client's key may be a credential
}

// splitIdle divides the selected rows into the active rows and at most maxIdleResets idle rows. It drops an
// idle row if another row in read shows usage on the same counter, because tiers may share a counter under
// different windows.
func splitIdle(selected, read []row) (targets resetTargets) {
	skip := map[string]bool{}
	for _, r := range read {
		if r.isUsed() || r.unanswered {
			skip[string(r.winner.Counter)] = true
		}
	}
	for _, r := range selected {
		if !r.isIdleInOtherTier() {
			targets.active = append(targets.active, r)
			skip[string(r.winner.Counter)] = true
		}
	}
	for _, r := range selected {
		counter := string(r.winner.Counter)
		if !skip[counter] && len(targets.idle) < maxIdleResets {
			targets.idle = append(targets.idle, r)
			skip[counter] = true
		}
	}
	return targets
}
