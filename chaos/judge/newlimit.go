package judge

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// newLimits judges the keys that an owner had denied. Such a key got a new limit if an owner allowed it again even
// once, or if on_failure allowed it a whole limit. A smaller amount is only a figure, because on_failure: local
// promises a share to a node that reaches no copy in time.
func (c *Case) newLimits() []Line {
	byKey := c.byKey(func(*history.Record) bool { return true })
	usedUp := 0
	var renewals, shares []*history.Record // one check of each key
	for key, checks := range byKey {
		allowed, wasUsedUp := c.allowedAfterDenial(checks)
		if wasUsedUp {
			usedUp++
		}
		byOwner := slices.IndexFunc(allowed, (*history.Record).ByOwner)
		switch {
		case byOwner >= 0:
			renewals = append(renewals, allowed[byOwner])
		case int64(len(allowed)) >= Capacity(c.Keys.Class(key)):
			renewals = append(renewals, allowed[len(allowed)-1])
		case len(allowed) > 0:
			shares = append(shares, allowed[0])
		}
	}

	const name = "used-up keys that got a new limit"
	if usedUp == 0 {
		return []Line{bound(name, 0, 1, "no key was used up, so the run proves nothing")}
	}
	return []Line{
		bound(name, 0, len(renewals), "of %d%s", usedUp, describeFirst(renewals)),
		figure("used-up keys that got a share from on_failure", int64(len(shares)), fmt.Sprint("of ", usedUp, describeFirst(shares))),
	}
}

func describeFirst(checks []*history.Record) string {
	if len(checks) == 0 {
		return ""
	}
	first := slices.MinFunc(checks, byCall)
	decider := "on_failure"
	if first.ByOwner() {
		decider = "an owner"
	}
	return fmt.Sprintf("; first by %s at node %d, at %s", decider, first.Node, moment(first.Call))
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
