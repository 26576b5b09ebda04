package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// reserve answers a Take that holds its cost, or the Peek before it. To ask twice takes once.
func (t *Table) reserve(p *partition, now int64, c *Call, v *limit.Verdict) error {
	by := t.requester(p, now, c.Hold.Requester)
	had, known := by.running.m[c.Hold.Serial]
	peek := Call{ID: c.ID, Charge: algorithm.Charge{Rule: c.Rule, Cost: c.Least(), Mode: algorithm.Peek, Window: c.Window}}
	peek.precedesTake = c.wantsQuota()
	at, found := p.find(c.ID)
	if found {
		t.decideHeld(p, now, at.slot(), p.inUse(c.ID)-had.counts(), &peek, v) // as if this one were not there
	} else {
		*v = c.Rule.Peek(algorithm.State{}, now, peek.Cost)
	}
	units, fits := c.Cost, v.Allowed
	if c.Rule.IsPart() {
		t.besideOtherRegions(p, now, &peek, v)
	}
	switch {
	case by.hasSettled(c.Hold.Serial):
		v.Allowed, v.Reason, v.RetryAfter = false, limit.InUse, 0 // nobody waits for this answer
	case known && had.state != Doubtful:
		v.Allowed, v.Reason, v.RetryAfter, units = true, limit.NoReason, 0, had.Units
	case c.Hold.Kind == algorithm.Resumed:
		v.Allowed, v.Reason, v.RetryAfter = true, limit.NoReason, 0
	case c.Hold.Kind == algorithm.Guess:
		units = fitEstimate(units, v)
		if c.Rule.IsPart() {
			units = max(units, t.wholeEstimate(p, now, c))
		}
	}
	if v.Allowed && !known && c.Hold.Kind != algorithm.Resumed && !t.admitsHold(p, c.ID) {
		denyHold(v)
	}
	if !v.Allowed || c.Mode == algorithm.Peek {
		return nil
	}
	if !known || had.state == Doubtful {
		may := withinBound
		if c.Hold.Kind == algorithm.Resumed {
			may = beyondBound
		}
		s, err := t.slotFor(p, now, c, may)
		if err != nil {
			*v = limit.Verdict{}
			return err
		}
		if fits && !t.keepsWindow(p, s, now, c) {
			t.carry(p, s, now, c.Rule)
		}
		t.allowOverdraft(p, s, now, units)
		if known {
			t.strike(p, by, c.Hold.Serial, &had)
		}
		t.enter(p, by, c.Hold.Serial, hold{t.reserved(p, s, now, units), c.ID, Running})
	}
	v.Held, v.InUse, v.Remaining = units, v.InUse+units, max(0, v.Remaining-units)
	return nil
}

// fitEstimate returns how many units to hold for an estimate, and makes v a denial if the request has to wait.
// v is the verdict for one unit.
//
// A request needs its whole estimate, or else each unit that becomes free would admit a whole call. The exception
// is a request that runs alone, which holds what remains. Without it, a client could never use the end of its
// quota, nor a limit that is smaller than the estimate.
func fitEstimate(estimate int64, v *limit.Verdict) int64 {
	if v.Allowed && v.InUse > 0 && estimate > v.Remaining {
		v.Allowed, v.Reason, v.Delay = false, limit.InUse, 0
	}
	return min(estimate, v.Remaining)
}

// keepsWindow reports whether a call has to leave its counter under the rule that opened the current window.
func (t *Table) keepsWindow(p *partition, s *slot, now int64, c *Call) bool {
	rule := t.rules.at(s.rule.number())
	return c.Window > 0 && rule.IsOpen(p.state(s, rule), now)
}

func (t *Table) reserved(p *partition, s *slot, at, units int64) algorithm.Held {
	rule := t.rules.at(s.rule.number())
	return rule.Reserved(p.state(s, rule), at, units)
}

// slotFor returns the slot of a call's counter, and makes a fresh one if there is none.
func (t *Table) slotFor(p *partition, now int64, c *Call, may admission) (*slot, error) {
	if t.rules.lacksNumber(c.Rule) {
		return nil, ErrFull
	}
	if at, found := p.find(c.ID); found {
		t.respell(p, at.slot().rule, c.ID, c.Counter)
		at, _ = p.find(c.ID)
		return at.slot(), nil
	}
	var fresh algorithm.State
	switch {
	case !t.IsCurrentID(c.ID, c.Counter):
		return nil, ErrNotHolder
	case may != withinBound && t.layout.makeRoom(p, c.ID, c.Counter, 0, may):
		t.insert(p, c.ID, c.Counter, c.Rule, &fresh)
	case !t.create(p, now, c, &fresh):
		t.noteRefusal()
		return nil, ErrFull
	}
	at, _ := p.find(c.ID)
	return at.slot(), nil
}
