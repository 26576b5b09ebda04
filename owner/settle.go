package owner

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// endHold answers a Settle. One of a hold that this node does not know is charged all the same: its requester was
// taken for dead, or has admitted it by on_failure. But its cost is dropped if not even the margin has room for
// its counter, because a flood can cause any number of such holds.
func (t *Table) endHold(p *partition, now int64, c *Call, v *limit.Verdict) error {
	by := t.requester(p, now, c.Hold.Requester)
	h, known := by.running.m[c.Hold.Serial]
	first := known || !by.hasSettled(c.Hold.Serial)
	if first && c.Cost > 0 && c.Rule.Algorithm != limit.Concurrency {
		s, err := t.slotFor(p, now, c, withinMargin)
		switch {
		case err == nil:
			t.chargeHold(p, s, now, c, &h, known)
		case !errors.Is(err, ErrFull):
			return err
		}
	}
	if known {
		t.strike(p, by, c.Hold.Serial, &h)
	}
	if first {
		by.noteSettled(c.Hold.Serial)
	}
	if c.Rule.IsPart() {
		t.watchDebt(p, now, c)
	}
	*v = limit.Verdict{Allowed: true}
	return nil
}

// chargeHold charges what a Settle has cost. If the hold is not known, h is zero.
func (t *Table) chargeHold(p *partition, s *slot, now int64, c *Call, h *hold, known bool) {
	if known {
		h.Held = p.holds.sums.m[h.id].carried(t.rules.at(s.rule.number()), h.Held)
	}
	t.settleEnded(p, s, now, c, h.Held)
	held, cost := h.Held, c.Cost
	if h.state == Lapsed {
		held, cost = algorithm.Held{}, max(0, cost-h.Units)
	}
	if c.Rule.IsPart() {
		cost -= t.settleBorrowed(p, s, now, c, h, cost)
	}
	t.chargeOnLine(p, s, now, h.At, p.settleLine(s, h, known), func() { t.spend(p, s, now, held, cost) })
}

// spend charges the cost of a hold, under the counter's own rule.
func (t *Table) spend(p *partition, s *slot, now int64, h algorithm.Held, cost int64) {
	t.saveTotal(p, s, now)
	rule := t.rules.at(s.rule.number())
	before := t.quotaUsed(p, s, now)
	state := rule.Spend(p.state(s, rule), now, h, cost)
	p.keep(s, logOf(s, rule), rule, &state)
	t.noteSpending(p, s, now, before)
}

// sharedHold is a hold of a bucket that has to wait for its turn to fade.
type sharedHold struct {
	at                int64
	requester, serial uint64
}

func (a sharedHold) compare(b sharedHold) int {
	if a.at != b.at {
		return cmp.Compare(a.at, b.at)
	}
	return cmp.Or(cmp.Compare(a.serial, b.serial), cmp.Compare(a.requester, b.requester))
}

// fadeHolds reduces what long holds count for. It changes no counter's state.
func (t *Table) fadeHolds(p *partition, now int64) {
	p.holds.due = math.MaxInt64
	p.holds.rested = now + int64(restAfterFading(p.holds.len()))
	var shared []sharedHold
	for id, by := range p.holds.requesters {
		for serial, h := range by.running.m {
			if h.state != Running { // a doubtful hold may have been refused
				continue
			}
			if now < h.Until {
				p.holds.due = min(p.holds.due, h.Until)
				continue
			}
			rule, state := t.counterOf(p, &h)
			if rule.FadesTogether() {
				shared = append(shared, sharedHold{h.At, id, serial})
				continue
			}
			p.holds.fade(now, rule, state, &h)
			by.running.m[serial] = h
		}
	}

	// The holds of a bucket share its overflow. The oldest is paid off first.
	slices.SortFunc(shared, sharedHold.compare)
	states := map[ID]algorithm.State{}
	for _, next := range shared {
		by := p.holds.requesters[next.requester]
		h := by.running.m[next.serial]
		rule, state := t.counterOf(p, &h)
		if later, seen := states[h.id]; seen {
			state = later
		}
		states[h.id] = p.holds.fade(now, rule, state, &h)
		by.running.m[next.serial] = h
	}
}

// restAfterFading returns how long a partition with so many holds waits before they fade again. Fading visits
// every hold under the partition's lock, so without a rest, one client's holds could keep out all other checks.
// A hold that fades late counts for too much, and never for too little.
func restAfterFading(holds int64) time.Duration {
	return time.Duration(holds/1000) * 20 * time.Millisecond
}

// counterOf returns the rule and the state of a hold's counter.
func (t *Table) counterOf(p *partition, h *hold) (*algorithm.Rule, algorithm.State) {
	at, _ := p.find(h.id)
	rule := t.rules.at(at.slot().rule.number())
	return rule, p.state(at.slot(), rule)
}

// fade updates one hold and its counter's sum, and returns the state from [algorithm.Rule.Fade]. A hold that no longer
// counts becomes Lapsed.
func (hs *holds) fade(now int64, rule *algorithm.Rule, state algorithm.State, h *hold) algorithm.State {
	sum := hs.sums.m[h.id]
	counted := h.counts()
	state, h.Held = rule.Fade(state, now, sum.carried(rule, h.Held))
	if h.Counts() == 0 {
		h.state = Lapsed
	} else {
		hs.due = min(hs.due, h.Until)
	}
	sum.units = max(0, sum.units-counted+h.counts())
	hs.sums.m[h.id] = sum
	return state
}
