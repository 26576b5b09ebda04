package usage

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// readRows asks the owners for the row of each of the limits.
func (v *View) readRows(ctx context.Context, limits []tierLimit) ([]row, error) {
	calls := make([]owner.Call, 0, len(limits))
	for _, l := range limits {
		calls = append(calls, v.peekCall(&l.Winner))
		if block, ok := l.Block(); ok {
			calls = append(calls, v.peekCall(&block))
		}
	}
	verdicts, err := v.peekAll(ctx, calls)
	if err != nil {
		return nil, err
	}
	now := v.cfg.Now()
	rows := make([]row, 0, len(limits))
	for _, l := range limits {
		r := newRow(l.Winner, &verdicts[0], now)
		r.Tier = l.tier
		r.envoy = l.envoy
		verdicts = verdicts[1:]
		if _, ok := l.Block(); ok {
			r.addBlock(&verdicts[0], now)
			verdicts = verdicts[1:]
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// readLimits is readRows with the usage above the limits.
func (v *View) readLimits(ctx context.Context, limits []tierLimit) ([]row, error) {
	rows, err := v.readRows(ctx, limits)
	if err != nil {
		return nil, err
	}
	return rows, v.readOverdrafts(ctx, rows)
}

// readOverdrafts sets Over in the rows whose counters are full.
func (v *View) readOverdrafts(ctx context.Context, rows []row) error {
	var full []*row
	var calls []owner.Call
	probes := overdraftProbes{}
	for i := range rows {
		if call, ok := probes.callFor(&rows[i]); ok {
			full = append(full, &rows[i])
			calls = append(calls, call)
		}
	}
	if len(calls) == 0 {
		return nil
	}
	verdicts, err := v.peekAll(ctx, calls)
	if err != nil {
		return err
	}
	for i, r := range full {
		r.addOverdraft(&verdicts[i])
	}
	return nil
}

// peekCall returns a call that only looks at the counter. No lease answers a peek, and the deny cache
// answers only for a block.
func (v *View) peekCall(w *match.Winner) owner.Call {
	call := owner.Call{Charge: algorithm.Charge{Counter: w.Counter, Rule: w.Rule, Mode: algorithm.Peek, Cost: unitsPerRequest(w), Window: w.Rule.Length}}
	v.useRegionShare(&call)
	if call.Rule.IsPart() {
		call.Cost = limit.MaxCost // a denied cost that could fit would make the region borrow
	}
	return call
}

// peekAll returns the verdict of each call, with the call's rule.
func (v *View) peekAll(ctx context.Context, calls []owner.Call) (verdicts []limit.Verdict, err error) {
	verdicts = make([]limit.Verdict, len(calls))
	v.cfg.Counters.DecideEach(ctx, storedCalls(calls), func(i int, verdict *limit.Verdict, failure error) {
		if failure != nil {
			err = failure
			return
		}
		verdicts[i] = *verdict
		verdicts[i].Rule = calls[i].Rule.Public()
	})
	return verdicts, err
}

// A verdict does not tell how far a counter is above its limit. A peek under the largest possible limit does,
// because usage carries over from one limit to another.

// overdraftProbes has the rules for such peeks, by the IDs of the rules that they stand in for.
type overdraftProbes map[algorithm.RuleID]*algorithm.Rule

// maxProbes bounds an overdraftProbes, because each customer in a listing may have a rule of its own.
const maxProbes = 1024

// callFor returns the peek for a row, or false if the row cannot be above its limit.
func (p overdraftProbes) callFor(r *row) (owner.Call, bool) {
	rule := r.winner.Rule
	if r.unanswered || r.Regional || r.Used < r.Limit || r.isBlockTimer() || unitsPerRequest(&r.winner) > 1 {
		return owner.Call{}, false
	}
	probe, known := p[rule.ID()]
	if !known {
		if len(p) == maxProbes {
			clear(p)
		}
		probe = withLargestLimit(rule)
		p[rule.ID()] = probe
	}
	return owner.Call{Charge: algorithm.Charge{Counter: r.winner.Counter, Rule: probe, Mode: algorithm.Peek, Cost: 1, Window: rule.Length}}, probe != nil
}

// withLargestLimit returns nil if there is no such rule.
func withLargestLimit(rule *algorithm.Rule) *algorithm.Rule {
	spec := rule.Spec
	spec.Limit = limit.MaxLimit - 1
	spec.Burst = 0
	spec.Nominal = limit.Nominal{}
	switch spec.Algorithm {
	case limit.SlidingWindowLog:
		spec.Limit = limit.MaxLogLimit
	case limit.LeakyBucket:
		spec.Burst = spec.Limit - 1
	}
	probe, _ := rule.WithSpec(spec)
	return probe
}

// addOverdraft adds the verdict of a call from overdraftProbes.
func (r *row) addOverdraft(v *limit.Verdict) {
	r.overUnknown = !isFromOwner(v)
	if !r.overUnknown {
		r.Over = max(0, algorithm.RuleOf(v.Rule).Capacity()-v.Remaining-r.Limit)
	}
}
