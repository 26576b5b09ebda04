package judge

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// wrongDenials judges the checks that on_failure denied although their key certainly had room.
func (c *Case) wrongDenials(events []history.Event, away absence) Line {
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
	// An owner may have counted a check that timed out.
	charges := c.byKey(func(r *history.Record) bool { return denials[r.Key] != nil && !refused(r) })
	wrong := int64(0)
	for key, denied := range denials {
		class := c.Keys.Class(key)
		room := Capacity(class) - c.Bounds.Missing.Of(class.Limit)
		slices.SortFunc(charges[key], byCall)
		for _, denial := range denied {
			if hadRoom(denial, charges[key], room, events, away) {
				wrong++
			}
		}
	}
	return shareBound("wrong denials by the fallback", c.Bounds.WrongDenials, decided, wrong, fmt.Sprintf("of %d decisions", decided))
}

// fallbackKnowsRoom reports whether on_failure should allow the class's checks until they reach the limit. Holds
// reserve more than they cost, and a region has only its part of a global limit.
func fallbackKnowsRoom(class *scenario.Class) bool {
	return class.OnFailure != "deny" && !class.Holds() && class.Scope != scenario.Global
}

// hadRoom reports whether the charges until a denial's answer certainly fit into room. The charges are sorted by their
// calls, and include the denial. It assumes that nothing refills, so it is never true of a correct denial.
func hadRoom(denial *history.Record, charges []*history.Record, room int64, events []history.Event, away absence) bool {
	for _, charge := range charges {
		if charge.Call > denial.Return || room < 0 {
			break
		}
		unread := charge.Return > denial.Return && away.throughout(int(charge.Node), charge.Call, denial.Return)
		if unread {
			continue
		}
		room -= int64(charge.Cost)
		inCopyAndTally := charge.Return >= denial.Call
		countedAndReported := charge.Allowed && wasInFlight(charge, events)
		if inCopyAndTally || countedAndReported {
			room -= int64(charge.Cost)
		}
	}
	return room >= 0
}
