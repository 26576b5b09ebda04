package judge

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// newLimits judges whether keys that an owner had denied were allowed again, by any source and at any node. Unlike
// the bound StaysUsedUp, it also covers nodes that started after the denial.
func (c *Case) newLimits() Line {
	byKey := map[uint32][]*history.Record{}
	for r := range c.History.Records() {
		byKey[r.Key] = append(byKey[r.Key], r)
	}
	var usedUp, renewed, byOwners int
	var firsts []*history.Record
	for _, checks := range byKey {
		allowed, wasUsedUp := c.allowedAfterDenial(checks)
		if wasUsedUp {
			usedUp++
		}
		if len(allowed) == 0 {
			continue
		}
		renewed++
		firsts = append(firsts, allowed[0])
		if slices.ContainsFunc(allowed, (*history.Record).ByOwner) {
			byOwners++
		}
	}

	const name = "used-up keys that got a new limit"
	if usedUp == 0 {
		return bound(name, 0, 1, "no key was used up, so the run proves nothing")
	}
	note := fmt.Sprintf("of %d", usedUp)
	if renewed > 0 {
		first := slices.MinFunc(firsts, byCall)
		note += fmt.Sprintf("; %d from an owner; first at node %d, at %s", byOwners, first.Node, moment(first.Call))
	}
	return bound(name, 0, renewed, "%s", note)
}

// allowedAfterDenial returns the checks of one key that were sent after an owner's denial, and were allowed. It
// ignores checks from the time when a part of the limit may have come back.
func (c *Case) allowedAfterDenial(checks []*history.Record) (allowed []*history.Record, wasUsedUp bool) {
	slices.SortFunc(checks, byCall)
	class := c.Keys.Class(checks[0].Key)
	began := c.wall(checks[0].Call)
	var denial *history.Record
	for _, r := range checks {
		switch {
		case class.Holds() || Admits(class, began, c.wall(r.Return)) > Capacity(class):
			return allowed, denial != nil
		case r.Allowed && denial != nil && r.Call > denial.Return:
			allowed = append(allowed, r)
		case !r.Allowed && r.ByOwner() && (denial == nil || r.Return < denial.Return):
			denial = r
		}
	}
	return allowed, denial != nil
}
