package rules

import "slices"

// Block returns the counter that records whether the winner's rule has blocked the client. It returns
// false if the rule has no block_for, or if the winner has no counter.
func (w *Winner) Block() (Winner, bool) {
	if w.Rule.Block() == nil || w.Counter == nil {
		return Winner{}, false
	}
	// No other counter has this name, because the labels in a name determine how many parts follow.
	return Winner{Rule: w.Rule.Block(), Counter: appendPart(slices.Clip(w.Counter), "block")}, true
}
