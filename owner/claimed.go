package owner

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// decideClaimed answers a call that has a claim, or whose partition has claims.
func (t *Table) decideClaimed(p *partition, now int64, kind Kind, c *Call, v *limit.Verdict) error {
	competes := (kind.NeedsQuota() || kind == KindPeek) && !p.isRunning(c)
	cs := p.claims.m[c.ID]
	if competes && c.Claim != nil && !cs.isFullBefore(now, c.Claim) {
		return t.decideWaiter(p, now, kind, c, v)
	}
	if cs == nil {
		return t.decideByKind(p, now, kind, c, v)
	}
	if competes {
		return t.decideLast(p, now, kind, cs, c, v)
	}
	err := t.decideByKind(p, now, kind, c, v)
	t.reviewClaims(p, now, c.ID, cs)
	return err
}

// isRunning reports whether a call is for a request that has been allowed already.
func (p *partition) isRunning(c *Call) bool {
	if c.Hold.Kind == algorithm.Resumed {
		return true
	}
	if c.Hold.Kind == algorithm.NoHold || p.holds == nil || p.holds.requesters[c.Hold.Requester] == nil {
		return false
	}
	h, known := p.holds.requesters[c.Hold.Requester].running.m[c.Hold.Serial]
	return known && h.state != Doubtful
}

// decideLast answers a call that ranks behind all claims, and leaves none.
func (t *Table) decideLast(p *partition, now int64, kind Kind, cs *claims, c *Call, v *limit.Verdict) error {
	if now >= cs.due {
		t.reviewClaims(p, now, c.ID, cs)
	}
	isClosed := now < cs.closedUntil
	if cs.units == 0 && !isClosed {
		return t.decideByKind(p, now, kind, c, v)
	}
	peek := c.asPeek()
	if err := t.decideByKind(p, now, KindPeek, &peek, v); err != nil {
		return err
	}
	if v.Allowed && (isClosed || !c.Rule.FitsBehind(v, c.Cost, cs.units)) {
		denyForClaims(v)
	}
	if v.Allowed && c.Mode == algorithm.Take {
		if err := t.decideByKind(p, now, kind, c, v); err != nil {
			return err
		}
	}
	v.Remaining = max(0, v.Remaining-cs.units)
	return nil
}

// denyForClaims makes v the denial of a call whose units are claimed. It names no wait, and nobody may remember it
// for long, because a claim can end at any time.
func denyForClaims(v *limit.Verdict) {
	v.Allowed = false
	v.Reason = limit.InUse
	v.Delay = 0
}

// decideWaiter answers a Take or a Peek that has a claim.
func (t *Table) decideWaiter(p *partition, now int64, kind Kind, c *Call, v *limit.Verdict) error {
	peek := c.asPeek()
	if err := t.decideByKind(p, now, KindPeek, &peek, v); err != nil {
		return err
	}
	cs := p.openClaims(c)
	cs.expire(now)
	ahead := cs.unitsOf(t.enterClaim(cs, newClaim(now, c)), now)
	if now-int64(c.Claim.Age) < p.acquiredAt {
		cs.closedUntil = p.acquiredAt + int64(handoffGrace)
	}
	denyOutOfTurn(now, cs, ahead, c, v)

	var wait time.Duration
	var err error
	if !v.Allowed {
		wait = max(t.waitBehind(p, now, ahead, c, v), time.Duration(cs.closedUntil-now))
	} else if c.Mode == algorithm.Take {
		err = t.decideByKind(p, now, kind, c, v)
	}
	isTaken := err == nil && v.Allowed && c.Mode == algorithm.Take
	if isTaken || c.Claim.Lasts <= 0 || v.Reason == limit.CostExceedsLimit {
		cs.remove(c.Claim.Waiter)
	}
	t.reviewClaims(p, now, c.ID, cs)

	standing := cs.conclude(now, c, v)
	if c.Mode == algorithm.Peek && !c.precedesTake {
		standing.Wait = wait
		standing.addTo(v)
	}
	return err
}

// denyOutOfTurn denies a waiter whose cost the counter alone would allow, if the waiter is not next.
func denyOutOfTurn(now int64, cs *claims, ahead int64, c *Call, v *limit.Verdict) {
	if !v.Allowed {
		return
	}
	turnWait := c.Rule.TurnWait(v, 0)
	if turnWait > 0 {
		denyForClaims(v)
		v.Reason = limit.TurnTooLate
		v.RetryAfter = turnWait
		return
	}
	if now < cs.closedUntil || ahead > 0 && !c.Rule.FitsBehind(v, c.Cost, ahead) {
		denyForClaims(v)
	}
}

// conclude takes the other claims out of what remains for a waiter, and notes whether the waiter has to be woken. The
// result lacks the wait.
func (cs *claims) conclude(now int64, c *Call, v *limit.Verdict) Standing {
	i := cs.find(c.Claim.Waiter)
	if i < 0 {
		v.Remaining = max(0, v.Remaining-cs.units)
		return Standing{}
	}
	own := &cs.inOrder[i]
	others := cs.units - own.addTo(0, now)
	v.Remaining = max(0, v.Remaining-others)
	own.isAsleep = !v.Allowed && v.Reason != limit.TooManyHolds // room on the counter would not help
	return Standing{Claims: int64(len(cs.inOrder))}
}

// waitBehind estimates when a denied call will fit, if the claims ahead of it are served and running requests cost
// what they hold.
func (t *Table) waitBehind(p *partition, now, ahead int64, c *Call, v *limit.Verdict) time.Duration {
	capacity := c.Rule.Capacity()
	if v.Reason == limit.CostExceedsLimit || capacity == 0 {
		return 0
	}
	units := v.InUse + ahead + c.Cost
	wait := t.peekRoom(p, now, c.ID, c.Rule, min(units, capacity)).RetryAfter
	if units > capacity && !c.Rule.IsPart() { // a region may borrow what it lacks
		wait = c.Rule.WaitBeyondCapacity(units, wait)
	}
	return max(wait, c.Rule.TurnWait(v, ahead))
}

// peekRoom returns the verdict for a cost without the counter's claims. Unlike a Peek, it asks no other region for units.
func (t *Table) peekRoom(p *partition, now int64, id ID, rule *algorithm.Rule, cost int64) (v limit.Verdict) {
	peek := Call{ID: id, Charge: algorithm.Charge{Rule: rule, Cost: cost, Mode: algorithm.Peek}}
	at, found := p.find(id)
	if found {
		t.decideHeld(p, now, at.slot(), p.inUse(id), &peek, &v)
	} else {
		v = rule.Peek(algorithm.State{}, now, cost)
	}
	if rule.IsPart() {
		t.besideOtherRegions(p, now, &peek, &v)
	}
	return v
}
