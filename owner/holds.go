package owner

import (
	"math"
	"math/bits"

	"github.com/ringlimit/ringlimit/limit"
)

// holds are the holds of a partition's counters. Each of these counters has a slot, which stays while it has any.
type holds struct {
	holders map[uint64]*holder
	sums    map[ID]heldSum
	due     int64 // none lapses before
	since   int64 // some have come from other nodes: their holders have had no chance to speak before
}

// holder has the holds of one run of a node, by serial. Its maps have no pointers.
type holder struct {
	running map[uint64]hold
	// settled has holds that have ended, so that a second Settle charges nothing, and no late message brings them
	// back. The latest are in the first map. See forgetSettled.
	settled    [2]serials
	lastSerial uint64 // of those
	turned     int64  // when the first map was begun
}

type hold struct {
	limit.Held
	id    ID
	state HoldState
}

// HoldState is how far a hold has come. Where two nodes say different things of one, the later state counts.
type HoldState uint8

const (
	Doubtful HoldState = iota // its holder has asked for it or is settling it, and has no answer
	Running
	Lapsed  // it has run for longer than the algorithm counts it, and what it held was charged
	Settled // its cost was charged
)

type heldSum struct{ units, holds int64 }

// holdBytes is about what a hold takes in the maps.
const holdBytes = 96

// counts is how much of its counter the hold takes.
func (h *hold) counts() int64 {
	if h.state == Lapsed {
		return 0
	}
	return h.Units
}

// inUse is how much requests hold of a counter.
func (p *partition) inUse(id ID) int64 {
	if p.holds == nil {
		return 0
	}
	return p.holds.sums[id].units
}

// holder returns the holds of that run, which it makes if there are none.
func (p *partition) holder(now int64, id uint64) *holder {
	if p.holds == nil {
		p.holds = &holds{holders: map[uint64]*holder{}, sums: map[ID]heldSum{}, due: math.MaxInt64}
	}
	by := p.holds.holders[id]
	if by == nil {
		by = &holder{running: map[uint64]hold{}, turned: now}
		p.holds.holders[id] = by
	}
	return by
}

func (by *holder) hasSettled(serial uint64) bool {
	return serial <= by.lastSerial && (by.settled[0].has(serial) || by.settled[1].has(serial))
}

func (by *holder) noteSettled(serial uint64) {
	if by.settled[0] == nil {
		by.settled[0] = serials{}
	}
	by.settled[0].add(serial)
	by.lastSerial = max(by.lastSerial, serial)
}

// serials is a set that takes a bit for each number if they are close to each other, as those of one holder in one
// partition are.
type serials map[uint64]uint64

func (s serials) has(serial uint64) bool { return s[serial/64]>>(serial%64)&1 != 0 }
func (s serials) add(serial uint64)      { s[serial/64] |= 1 << (serial % 64) }

func (s serials) all(yield func(uint64) bool) {
	for at, word := range s {
		for ; word != 0; word &= word - 1 {
			if !yield(at*64 + uint64(bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// enter adds a hold that by does not have.
func (t *Table) enter(p *partition, by *holder, serial uint64, h hold) {
	by.running[serial] = h
	sum := p.holds.sums[h.id]
	p.holds.sums[h.id] = heldSum{min(sum.units+h.counts(), math.MaxInt64/2), sum.holds + 1}
	if h.state == Running {
		p.holds.due = min(p.holds.due, h.Until)
	}
	t.memory.add(holdBytes)
}

// strike removes a hold that by has.
func (t *Table) strike(p *partition, by *holder, serial uint64, h *hold) {
	delete(by.running, serial)
	if sum := p.holds.sums[h.id]; sum.holds > 1 {
		p.holds.sums[h.id] = heldSum{max(0, sum.units-h.counts()), sum.holds - 1}
	} else {
		delete(p.holds.sums, h.id)
	}
	t.memory.add(-holdBytes)
}

// reserve answers a Take that holds its cost, or the Peek before it. To ask twice takes once.
func (t *Table) reserve(p *partition, now int64, c *Call, v *limit.Verdict) error {
	by := p.holder(now, c.Hold.Holder)
	had, known := by.running[c.Hold.Serial]
	look := Call{ID: c.ID, Charge: limit.Charge{Rule: c.Rule, Cost: c.Least(), Mode: limit.Peek}}
	at, found := p.find(c.ID)
	if found {
		t.decideHeld(p, now, at.slot(), p.inUse(c.ID)-had.counts(), &look, v) // as if this one were not there
	} else {
		*v = c.Rule.Peek(limit.State{}, now, look.Cost)
	}
	units, fits := c.Cost, v.Allowed
	switch {
	case by.hasSettled(c.Hold.Serial):
		v.Allowed, v.Reason, v.RetryAfter = false, limit.InUse, 0 // nobody waits for this answer
	case known && had.state != Doubtful:
		v.Allowed, v.Reason, v.RetryAfter, units = true, limit.NoReason, 0, had.Units
	case c.Hold.Kind == limit.Resumed:
		v.Allowed, v.Reason, v.RetryAfter = true, limit.NoReason, 0
	case c.Hold.Kind == limit.Guess:
		units = min(units, v.Remaining)
	}
	if !v.Allowed || c.Mode == limit.Peek {
		return nil
	}
	if !known || had.state == Doubtful {
		s, err := t.slotFor(p, now, c, withinBound)
		if err != nil {
			*v = limit.Verdict{}
			return err
		}
		if fits {
			t.carry(p, s, now, c.Rule)
		}
		if known {
			t.strike(p, by, c.Hold.Serial, &had)
		}
		t.enter(p, by, c.Hold.Serial, hold{t.reserved(p, s, now, units), c.ID, Running})
	}
	v.Held, v.InUse, v.Remaining = units, v.InUse+units, max(0, v.Remaining-units)
	return nil
}

func (t *Table) reserved(p *partition, s *slot, at, units int64) limit.Held {
	rule := t.rules.at(s.rule.number())
	return rule.Reserved(p.state(s, rule), at, units)
}

// slotFor returns the slot of a call's counter, and makes a fresh one if there is none.
func (t *Table) slotFor(p *partition, now int64, c *Call, may admission) (*slot, error) {
	if at, found := p.find(c.ID); found {
		return at.slot(), nil
	}
	var fresh limit.State
	switch {
	case !t.Places(c.ID, c.Counter):
		return nil, ErrNotHolder
	case may == beyondBound && t.makeRoom(p, c.ID, c.Counter, nil, may):
		t.insert(p, c.ID, c.Counter, c.Rule, &fresh)
	case !t.create(p, now, c, &fresh):
		t.refused.Add(1)
		return nil, ErrFull
	}
	at, _ := p.find(c.ID)
	return at.slot(), nil
}

// endHold answers a Settle. One of a hold that this node does not know is charged all the same: its holder was
// taken for dead, or has admitted it by on_failure.
func (t *Table) endHold(p *partition, now int64, c *Call, v *limit.Verdict) error {
	by := p.holder(now, c.Hold.Holder)
	h, known := by.running[c.Hold.Serial]
	first := known || !by.hasSettled(c.Hold.Serial)
	if first && c.Cost > 0 && c.Rule.Algorithm != limit.Concurrency {
		s, err := t.slotFor(p, now, c, beyondBound)
		if err != nil {
			return err
		}
		held, cost := h.Held, c.Cost
		if h.state == Lapsed {
			held, cost = limit.Held{}, max(0, cost-h.Units)
		}
		if c.Rule.IsPart() {
			cost -= t.spendBorrowed(p, now, c, cost, t.look(p, s, now, c.Rule).Remaining-cost)
		}
		t.spend(p, s, now, held, cost)
	}
	if known {
		t.strike(p, by, c.Hold.Serial, &h)
	}
	if first {
		by.noteSettled(c.Hold.Serial)
	}
	*v = limit.Verdict{Allowed: true}
	return nil
}

// spend charges the cost of a hold, under the counter's own rule.
func (t *Table) spend(p *partition, s *slot, now int64, h limit.Held, cost int64) {
	rule := t.rules.at(s.rule.number())
	state := rule.Spend(p.state(s, rule), now, h, cost)
	t.keep(p, s, logOf(s, rule), rule, &state)
}

// undoHold is for a call of a group that fails after it was taken.
func (t *Table) undoHold(p *partition, now int64, c *Call) {
	by := p.holder(now, c.Hold.Holder)
	if h, known := by.running[c.Hold.Serial]; known {
		t.strike(p, by, c.Hold.Serial, &h)
	}
}

// dropHolds forgets all holds of a partition.
func (t *Table) dropHolds(p *partition) {
	t.memory.add(-holdBytes * p.holds.len())
	p.holds = nil
}

func (hs *holds) len() (n int64) {
	if hs == nil {
		return 0
	}
	for _, by := range hs.holders {
		n += int64(len(by.running))
	}
	return n
}

// isHeld reports whether a counter has holds, also such that have lapsed.
func (p *partition) isHeld(id ID) bool { return p.holds != nil && p.holds.sums[id].holds > 0 }
