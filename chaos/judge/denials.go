package judge

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// wrongDenials judges the checks that on_failure denied although their key certainly had room.
func (c *Case) wrongDenials(events []history.Event) Line {
	decided := int64(0)
	denials := map[uint32][]*history.Record{}
	for r := range c.History.Records() {
		if r.Source != history.Fallback || !fallbackKnowsRoom(c.Keys.Class(r.Key)) {
			continue
		}
		decided++
		if !r.Allowed {
			denials[r.Key] = append(denials[r.Key], r)
		}
	}
	charges := map[uint32][]*history.Record{}
	for r := range c.History.Records() {
		if denials[r.Key] != nil && !refused(r) { // an owner may have counted a check that timed out
			charges[r.Key] = append(charges[r.Key], r)
		}
	}
	wrong := int64(0)
	for key, denied := range denials {
		class := c.Keys.Class(key)
		room := Capacity(class) - c.Bounds.Missing.Of(class.Limit)
		wrong += deniedWithRoom(denied, charges[key], room, events)
	}

	const name = "wrong denials by the fallback"
	note := fmt.Sprintf("of %d decisions", decided)
	if c.Bounds.WrongDenials.Unbounded {
		return figure(name, wrong, note)
	}
	return bound(name, c.Bounds.WrongDenials.Of(decided), wrong, "%s", note)
}

// fallbackKnowsRoom reports whether on_failure should allow the class's checks until they reach the limit. Holds
// reserve more than they cost, and a region has only its part of a global limit.
func fallbackKnowsRoom(class *scenario.Class) bool {
	return class.OnFailure != "deny" && !class.Holds() && class.Scope != scenario.Global
}

// deniedWithRoom counts the denials that were answered before the charges can have exceeded room. The charges include
// the denials. It assumes that nothing refills, so it never counts a correct denial.
func deniedWithRoom(denials, charges []*history.Record, room int64, events []history.Event) int64 {
	slices.SortFunc(charges, byCall)
	for _, charge := range charges {
		room -= int64(charge.Cost)
		if charge.Allowed && wasInFlight(charge, events) { // the owner may have counted both the check and its report
			room -= int64(charge.Cost)
		}
		if room < 0 {
			denials = slices.DeleteFunc(denials, func(r *history.Record) bool { return r.Return >= charge.Call })
			break
		}
	}
	return int64(len(denials))
}
