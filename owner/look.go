package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A TallyStep says what a look does to the tally beside a copy; see [Call].Look. The values travel between nodes.
type TallyStep uint8

const (
	TallyPeek    TallyStep = iota // changes nothing
	TallyTake                     // adds the cost if it fits
	TallyRefund                   // takes back a cost that was not used
	TallySpend                    // adds what a hold has cost beyond its estimate
	TallyConfirm                  // says that the owner has counted the cost, or that a hold has cost its estimate
)

// The answer to a look can have one of these flags in Held, which no other answer to a Peek uses.
const (
	tallyFlag   = 1
	countedFlag = 2
)

func addFlag(v *limit.Verdict, flag int64) {
	v.Held = flag
	v.InUse++ // Held is encoded only if InUse is not zero
}

func cutFlag(v *limit.Verdict, flag int64) (found bool) {
	if v.Held != flag {
		return false
	}
	v.Held = 0
	v.InUse = max(0, v.InUse-1)
	return true
}

// CutCountedFlag reports whether the answer to a look says that the owner has counted the check. If so, it turns the
// answer into an allowance. The answer travels as a denial, because the copy has added nothing to its tally.
func CutCountedFlag(v *limit.Verdict) (found bool) {
	found = cutFlag(v, countedFlag)
	v.Allowed = v.Allowed || found
	return found
}

// CutTallyFlag reports whether a tally has decided a look, and removes that flag from the answer. An answer without the
// flag is either a denial by the copy alone, or an allowance that proves nothing because the copy may be incomplete.
func CutTallyFlag(v *limit.Verdict) (found bool) { return cutFlag(v, tallyFlag) }

// look answers a look in any phase. The error is ErrNotHolder if the table cannot tell. A TallyTake changes the tally
// only if it is allowed.
func (ts tallies) look(p *partition, now int64, c *Call, v *limit.Verdict) error {
	if c.Kind() == KindCorrection {
		ts.correct(p, now, c)
		*v = limit.Verdict{}
		return nil
	}
	if p.checks.has(c.Check) {
		ts.showCounted(p, now, c, v)
		return nil
	}
	if copyRefuses(ts.table, p, now, c, v) {
		return nil
	}
	// A new owner that has pulled a copy keeps its own tally, because it misses what the copy's node allows from then on.
	// Before the pull, it would allow a request that the standby denies at 12 of 12. The refund of that request could
	// arrive after the pull, and lower the inherited tally to 11.
	hasPulled := p.phase == Acquiring && p.importedAt != 0
	if !p.complete && !hasPulled {
		return ErrNotHolder
	}
	y, found := ts.find(p, now, c.ID)
	y = y.under(c.Rule, now)
	usage := ts.usage(p, now, c.ID, &y)
	*v = ts.peek(p, now, c, usage)
	if v.Allowed && c.Step == TallyTake {
		// A holder learns of a hold from the hold's node, and would count it twice.
		isHoldAtHolder := p.phase == Holding && c.Hold.Kind != algorithm.NoHold
		if isHoldAtHolder || !found && !ts.hasRoom() || !ts.ensureCounter(p, now, c) {
			return ErrNotHolder
		}
		after := y.plus(c.Rule.Open(usage, now, c.Window), now, c.Cost)
		v.ResetAfter = c.Rule.Peek(after, now, 1).ResetAfter
		v.Remaining = max(0, v.Remaining-c.Cost)
		y.charge(now, c)
		if c.Hold.Kind != algorithm.NoHold {
			y.running++
		}
		y.expiresAt = now + p.tallyLifetime()
		ts.store(p, c.ID, &y)
	}
	if p.complete || !v.Allowed {
		addFlag(v, tallyFlag)
	}
	return nil
}

// showCounted answers a look for a check that the owner has counted.
func (ts tallies) showCounted(p *partition, now int64, c *Call, v *limit.Verdict) {
	y, _ := ts.find(p, now, c.ID)
	y = y.under(c.Rule, now)
	left := ts.peek(p, now, c, ts.usage(p, now, c.ID, &y))
	*v = limit.Verdict{Limit: left.Limit, Remaining: left.Remaining, Delay: left.Delay, ResetAfter: left.ResetAfter}
	addFlag(v, countedFlag)
}

// usage updates a tally, and returns the state that its counter would have with the tallied requests.
func (ts tallies) usage(p *partition, now int64, id ID, y *tally) algorithm.State {
	copied := ts.copied(p, now, id, y.rule)
	if p.phase == Holding {
		y.missing = y.reserved(now)
		return y.plus(copied, now, y.missing)
	}
	y.follow(copied, now)
	return y.state
}

// peek decides a look by the given usage, and by what is lent or held.
func (ts tallies) peek(p *partition, now int64, c *Call, usage algorithm.State) limit.Verdict {
	v := c.Rule.Peek(usage, now, c.Least())
	if p.phase == Holding || p.phase == Released { // a new owner's holds may be in the tally too
		c.Rule.BesideHeld(&v, c.Least(), p.inUseByOthers(c))
	}
	if at, found := p.find(c.ID); found {
		c.Rule.BesideLent(&v, now, c.Least(), ts.table.lent(p, at.slot(), now))
	}
	if !v.Allowed && v.Reason == limit.NoReason && p.tallies[c.ID].running > 0 { // a request may end at any time
		v.Reason = limit.InUse
		v.RetryAfter = 0
	}
	return v
}

// correct changes what an earlier TallyTake has added.
func (ts tallies) correct(p *partition, now int64, c *Call) {
	y, found := ts.find(p, now, c.ID)
	if !found {
		return
	}
	isHold := c.Hold.Kind != algorithm.NoHold
	if isHold {
		y.running = max(0, y.running-1)
	}
	switch {
	case c.Step == TallyRefund:
		y.refund(now, c)
	case c.Step == TallyConfirm && !isHold:
		y.confirm(c.Cost)
	case c.Step == TallySpend && p.phase != Holding:
		y.charge(now, c)
	}
	ts.store(p, c.ID, &y)
}
