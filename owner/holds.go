package owner

import (
	"math"
	"math/bits"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// holds are the holds of a partition's counters. Each of these counters has a slot, which stays while it has any.
type holds struct {
	requesters map[uint64]*requester
	sums       shrinkingMap[ID, heldSum]
	due        int64 // no hold fades before this time
	rested     int64 // holds do not fade again before this time; see restAfterFading
	since      int64 // some have come from other nodes: their requesters have had no chance to speak before

	bytes          int64 // that all of this counts toward the table's memory
	requesterBytes int64 // the part of bytes that countRequesters has counted
}

// requester has the holds of one run of a node, by serial. Its maps have no pointers.
type requester struct {
	running shrinkingMap[uint64, hold]
	// settled has holds that have ended, so that a second Settle charges nothing, and no late message brings them
	// back. The latest are in the first map. See forgetSettled.
	settled    [2]serials
	lastSerial uint64 // of those
	turned     int64  // when the first map was begun
}

type hold struct {
	algorithm.Held
	id    ID
	state HoldState
}

// HoldState is how far a hold has come. Where two nodes say different things of one, the later state counts.
type HoldState uint8

const (
	Doubtful HoldState = iota // its requester has asked for it or is settling it, and has no answer
	Running
	Lapsed  // only a cost above its units is left to charge, because they have faded
	Settled // its cost was charged
)

// heldSum sums up the holds of one counter.
type heldSum struct {
	units, holds int64
	moved        int64 // when a change of the rule last moved the counter's window; 0 means never
}

// carried returns h as it counts after the last change of its counter's window. Holds are adjusted when they
// fade or end, because finding the holds of one counter takes a scan of the whole partition.
func (sum heldSum) carried(rule *algorithm.Rule, h algorithm.Held) algorithm.Held {
	if sum.moved == 0 {
		return h
	}
	return rule.CarryHeld(h, sum.moved)
}

// noteMovedWindow records that a change of the rule has moved the window of a counter.
func (p *partition) noteMovedWindow(id ID, now int64) {
	if p.isHeld(id) {
		sum := p.holds.sums.m[id]
		sum.moved = now
		p.holds.sums.m[id] = sum
	}
}

// counts is how much of its counter the hold takes.
func (h *hold) counts() int64 {
	if h.state == Lapsed {
		return 0
	}
	return h.Counts()
}

// inUse is how much requests hold of a counter.
func (p *partition) inUse(id ID) int64 {
	if p.holds == nil {
		return 0
	}
	return p.holds.sums.m[id].units
}

// inUseByOthers is like inUse, but leaves out the call's own hold. A look can arrive after the owner has granted that
// hold, or has learned of it from the hold's node during a takeover.
func (p *partition) inUseByOthers(c *Call) int64 {
	units := p.inUse(c.ID)
	if units == 0 || p.holds.requesters[c.Hold.Requester] == nil {
		return units
	}
	own, found := p.holds.requesters[c.Hold.Requester].running.m[c.Hold.Serial]
	if found && own.id == c.ID {
		return max(0, units-own.counts())
	}
	return units
}

// requester returns the holds of that run, which it makes if there are none.
func (t *Table) requester(p *partition, now int64, id uint64) *requester {
	if p.holds == nil {
		t.withHolds.Add(1)
		p.holds = &holds{requesters: map[uint64]*requester{}, due: math.MaxInt64}
	}
	by := p.holds.requesters[id]
	if by == nil {
		by = &requester{turned: now}
		p.holds.requesters[id] = by
	}
	return by
}

func (by *requester) hasSettled(serial uint64) bool {
	return serial <= by.lastSerial && (by.settled[0].has(serial) || by.settled[1].has(serial))
}

func (by *requester) noteSettled(serial uint64) {
	if by.settled[0] == nil {
		by.settled[0] = serials{}
	}
	by.settled[0].add(serial)
	by.lastSerial = max(by.lastSerial, serial)
}

// serials is a set that takes a bit for each number if they are close to each other, as those of one requester in one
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
func (t *Table) enter(p *partition, by *requester, serial uint64, h hold) {
	by.running.set(serial, h)
	sum := p.holds.sums.m[h.id]
	t.countHolds(p, bytesOfHold(sum.holds))
	sum.units = min(sum.units+h.counts(), math.MaxInt64/2)
	sum.holds++
	p.holds.sums.set(h.id, sum)
	if h.state == Running {
		p.holds.due = min(p.holds.due, h.Until)
	}
}

// strike removes a hold that by has.
func (t *Table) strike(p *partition, by *requester, serial uint64, h *hold) {
	by.running.delete(serial)
	sum := p.holds.sums.m[h.id]
	sum.units = max(0, sum.units-h.counts())
	sum.holds--
	if sum.holds > 0 {
		p.holds.sums.m[h.id] = sum
	} else {
		p.holds.sums.delete(h.id)
	}
	t.countHolds(p, -bytesOfHold(sum.holds))
}

// undoHold is for a call of a group that fails after it was taken.
func (t *Table) undoHold(p *partition, now int64, c *Call) {
	by := t.requester(p, now, c.Hold.Requester)
	if h, known := by.running.m[c.Hold.Serial]; known {
		t.strike(p, by, c.Hold.Serial, &h)
	}
}

// dropHolds forgets all holds of a partition.
func (t *Table) dropHolds(p *partition) {
	if p.holds != nil {
		t.CountHoldBytes(-p.holds.bytes)
		p.holds = nil
		t.withHolds.Add(-1)
	}
}

func (hs *holds) len() (n int64) {
	if hs == nil {
		return 0
	}
	for _, by := range hs.requesters {
		n += int64(len(by.running.m))
	}
	return n
}

// isHeld reports whether a counter has holds, also such that have lapsed.
func (p *partition) isHeld(id ID) bool { return p.holds != nil && p.holds.sums.m[id].holds > 0 }
