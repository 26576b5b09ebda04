package owner

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Branching is the usage of each line of a counter, as it travels. Its times are relative. It is never changed.
type Branching struct{ branches []shippedBranch }

type shippedBranch struct {
	line                Line
	state               algorithm.Shipped
	returned, overdrawn refundTotal
}

// Size returns how many branches there are, and how many stamps their logs have. b may be nil.
func (b *Branching) Size() (branches, stamps int) {
	if b == nil {
		return 0, 0
	}
	for i := range b.branches {
		stamps += len(b.branches[i].state.Log)
	}
	return len(b.branches), stamps
}

// exportLines gives an entry the lines of its counter. Lent units are in no line, because every heir of a loan charges it.
func (t *Table) exportLines(p *partition, s *slot, now int64, e *Entry) {
	e.Line = s.line()
	if e.Line == branched || e.Line != noLine && e.Held > 0 {
		b := t.branchingOf(p, s, now)
		e.Line, e.Branching = b.own, b.ship(now)
	}
}

func (b *branching) ship(now int64) *Branching {
	shipped := make([]shippedBranch, len(b.branches))
	for i, x := range b.branches {
		shipped[i] = shippedBranch{x.line, b.rule.Ship(x.state, now), x.returned.shift(now, -now), x.overdrawn.shift(now, -now)}
	}
	return &Branching{shipped}
}

// receive is the reverse of branching.ship.
func (b *Branching) receive(rule *algorithm.Rule, own Line, now int64) *branching {
	received := &branching{rule: rule, own: own, branches: make([]branch, 0, len(b.branches))}
	for _, x := range b.branches {
		*received.branchOf(x.line) = branch{x.line, rule.Receive(x.state, now), x.returned.receive(now), x.overdrawn.receive(now)}
	}
	return received
}

// receive converts a total that was sent to this node's clock. The result is valid for any r.
func (r refundTotal) receive(now int64) refundTotal {
	r.units = min(r.units, maxRefundTotal)
	r.until = min(r.until, 2*int64(limit.MaxWindow))
	return r.shift(0, now)
}

// receiveBranching returns the branching of an entry, or what its line implies. The entry has been received as theirs.
func (e *Entry) receiveBranching(theirs *version, now int64) *branching {
	if e.Branching == nil {
		return impliedBranching(e.Rule, theirs.state, theirs.mark, e.Line, now)
	}
	return e.Branching.receive(e.Rule, e.Line, now)
}
