package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// A counter of a calendar period keeps the total of its previous period, so that it can be billed. An idle counter
// simply stays in its slot. Before its state is replaced, its total is saved; see savedtotals.go. Totals merge like
// copies, so it does no harm that the state and the saved total can be those of one period.

// hasTotals reports whether the counters of a rule keep their totals. Nobody lists a table without copies.
func (t *Table) hasTotals(rule *algorithm.Rule) bool { return rule.HasTotals() && !t.marking.off }

// total returns a counter's total of the previous period, or the zero Total.
func (t *Table) total(p *partition, s *slot, now int64) algorithm.Total {
	return t.latestTotal(p, s, now).AsOf(now)
}

// latestTotal returns the total of the counter's latest period that has ended by the given time, however long ago.
func (t *Table) latestTotal(p *partition, s *slot, endedBy int64) algorithm.Total {
	rule := t.rules.at(s.rule.number())
	if !t.hasTotals(rule) {
		return algorithm.Total{}
	}
	return p.savedTotal(s).Merge(rule.EndedTotal(p.state(s, rule), p.marks.m[s.id], endedBy))
}

// saveTotal must be called before a counter's state or mark changes, because they may be those of an ended period.
func (t *Table) saveTotal(p *partition, s *slot, now int64) {
	rule := t.rules.at(s.rule.number())
	if !t.hasTotals(rule) {
		return
	}
	state := p.state(s, rule)
	if isIdle(&state, now) {
		p.setTotal(s, t.total(p, s, now))
	}
}

// isIdle reports whether the state of a fixed window has no usage of the running period.
func isIdle(state *algorithm.State, now int64) bool { return now >= state.B || state.C == 0 }

// changeTotal is like setTotal, and has the counter written to disk again.
func (p *partition) changeTotal(s *slot, total algorithm.Total) {
	p.setTotal(s, total)
	s.rule |= changed
}

// sweepTotal drops a counter's total if it is no longer needed, and reports whether the counter still has one.
func (t *Table) sweepTotal(p *partition, at position, now int64) (isKept bool) {
	s := at.slot()
	if !t.hasTotals(t.rules.at(s.rule.number())) {
		p.setSpilledTotal(s.id, algorithm.Total{}) // from an earlier rule
		return false
	}
	total := t.total(p, s, now)
	if total.Exists() && t.memory.tight() && (total.Used == 0 || !mayBeBilled(t.prefixes.nameOf(at.seg, s))) {
		total = algorithm.Total{}
	}
	_, isMarked := p.marks.m[s.id] // the sweep is about to drop the mark
	if isMarked || p.savedTotal(s).Exists() {
		p.setTotal(s, total)
	}
	return total.Exists()
}

// mayBeBilled reports whether a counter may be that of a paying customer. Dry runs and IP addresses are not, and
// anybody can create such counters, so their totals make way for new counters when memory is short.
func mayBeBilled(name counter.Name) bool {
	if name.IsDryRun() {
		return false
	}
	if key := name.Key(); key != "" {
		return !counter.IsAddress(key)
	}
	return !name.MayBeOfAddress()
}

// chargeEnded adds a cost from an earlier time to the total of its period. It returns false if that period is still
// running, or if the counter has no totals.
func (t *Table) chargeEnded(p *partition, s *slot, now, at, cost int64) bool {
	rule := t.rules.at(s.rule.number())
	if !t.hasTotals(rule) {
		return false
	}
	total := t.total(p, s, now)
	if !total.Contains(at) {
		running := p.state(s, rule)
		isInRunning := running.C > 0 && running.A <= at && now < running.B // it may have begun under another billing day
		if isInRunning || now < rule.ExpiresAt(at) {
			return false
		}
		total = total.Merge(rule.EmptyTotal(at)).AsOf(now)
	}
	if total.Contains(at) {
		p.changeTotal(s, total.Charge(cost))
	}
	return true
}

// settleEnded adds the held part of a cost to the total of the period in which the hold began, if that is over.
// The other regions have already counted what a global limit has borrowed for the hold.
func (t *Table) settleEnded(p *partition, s *slot, now int64, c *Call, h algorithm.Held) {
	if h.Units > 0 && now >= h.Until && !c.Rule.IsPart() {
		t.chargeEnded(p, s, now, h.At, min(c.Cost, h.Units))
	}
}

// refundEnded takes a Refund out of the counter's total if its charge was made in that period, and reports whether it
// has. A refund without an age is one of the running period.
func (t *Table) refundEnded(p *partition, s *slot, now int64, c *Call) bool {
	if c.Age <= 0 {
		return false
	}
	total := t.total(p, s, now)
	if !total.Contains(now - int64(c.Age)) {
		return false
	}
	p.changeTotal(s, total.Refund(c.Cost))
	return true
}

// receiveWithTotal is receive, and also merges the totals of both copies.
func (t *Table) receiveWithTotal(p *partition, now int64, e *Entry) error {
	if len(e.Name) == 0 || e.Rule == nil || !t.hasTotals(e.Rule) {
		return t.receive(p, now, e)
	}
	total := t.totalOfBoth(p, now, e)
	if err := t.receive(p, now, e); err != nil || !total.Exists() {
		return err
	}
	if at, found := p.find(e.ID); found {
		t.respell(p, at.slot().rule, e.ID, e.Name)
	} else if t.layout.makeRoom(p, e.ID, e.Name, 0, beyondBound) {
		t.insert(p, e.ID, e.Name, e.Rule, &algorithm.State{})
	} else {
		return ErrFull
	}
	for _, report := range e.Reports { // receive skips an idle counter, but a late report must not be charged twice
		p.reports.add(&p.memory, now, e.ID, report)
	}
	at, _ := p.find(e.ID)
	if t.hasTotals(t.rules.at(at.slot().rule.number())) && p.savedTotal(at.slot()) != total {
		p.changeTotal(at.slot(), total)
	}
	return nil
}

// totalOfBoth returns the total that a counter has after a copy is merged into it. If the clocks differ, one of the two
// may be in the next period already. The merge then ends the period of the other.
func (t *Table) totalOfBoth(p *partition, now int64, e *Entry) algorithm.Total {
	at, found := p.find(e.ID)
	if !found {
		return e.Total(now, now)
	}
	s := at.slot()
	endedBy := max(now, e.Rule.Receive(e.State, now).A)
	if rule := t.rules.at(s.rule.number()); rule.HasTotals() {
		endedBy = max(endedBy, p.state(s, rule).A)
	}
	return t.latestTotal(p, s, endedBy).Merge(e.Total(now, endedBy)).AsOf(now)
}

// Total returns the total of the previous period, as of now, of an entry that was exported at that time.
func (e *Entry) Total(exported, now int64) algorithm.Total {
	if !e.Rule.HasTotals() {
		return algorithm.Total{}
	}
	state := e.Rule.Receive(e.State, exported)
	state.C = max(0, state.C-e.Held) // lent units travel as charges
	ended := e.Rule.EndedTotal(state, e.Mark.Receive(exported), now)
	return e.Rule.ReceiveTotal(e.State, now).Merge(ended).AsOf(now)
}

// IsOnlyTotal reports whether an entry has nothing of the running period.
func (e *Entry) IsOnlyTotal() bool {
	return e.Rule.HasTotals() && len(e.State.Log) > 0 && e.State.C == 0 && e.Mark == algorithm.Mark{}
}
