package engine

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// A gauge is what the owners say about one rule of a client.
type gauge struct {
	limit.LimitUsage
	winner     rules.Winner // under the client's first name
	retryAt    time.Time    // when a used-up limit allows a request again; zero if that is unknown
	unanswered bool         // an owner did not answer, so the figures mean nothing
}

// isUsed reports whether the counter is known to have charges, holds or a block.
func (g *gauge) isUsed() bool { return !g.unanswered && (g.Used > 0 || !g.BlockedUntil.IsZero()) }

// readGauges returns a gauge for each of the limits.
func (e *Engine) readGauges(ctx context.Context, limits []tierLimit) ([]gauge, error) {
	var calls []owner.Call
	for _, l := range limits {
		calls = append(calls, e.peekCall(&l.Winner))
		if block, ok := l.Block(); ok {
			calls = append(calls, e.peekCall(&block))
		}
	}
	verdicts, err := e.peekAll(ctx, calls)
	if err != nil {
		return nil, err
	}
	now := e.now()
	var gauges []gauge
	for _, l := range limits {
		g := newGauge(l.Winner, &verdicts[0], now)
		g.Tier = l.tier
		verdicts = verdicts[1:]
		if _, ok := l.Block(); ok {
			g.addBlock(&verdicts[0], now)
			verdicts = verdicts[1:]
		}
		gauges = append(gauges, g)
	}
	return gauges, nil
}

// onePerRule returns one gauge for each rule. If the client has several names, the gauge shows the counter with
// the least left, which is the one that decides. As in a verdict, a per-IP backstop appears only if it denies.
func onePerRule(all []gauge) []gauge {
	var gauges []gauge
	index := map[[2]string]int{}
	for _, g := range all {
		id := [2]string{g.Tier, g.winner.Rule.FullName()}
		if i, found := index[id]; found {
			gauges[i].merge(&g)
			continue
		}
		index[id] = len(gauges)
		gauges = append(gauges, g)
	}
	return slices.DeleteFunc(gauges, func(g gauge) bool { return g.winner.Rule.Quiet && (g.unanswered || g.Remaining > 0) })
}

// peekCall returns a call that only looks at the counter. No lease answers a peek, and the deny cache
// answers only for a block.
func (e *Engine) peekCall(w *rules.Winner) owner.Call {
	call := owner.Call{Charge: limit.Charge{Counter: w.Counter, Rule: w.Rule, Mode: limit.Peek, Cost: 1, Window: w.Rule.Length}}
	e.useRegionShare(&call)
	if call.Rule.IsPart() {
		call.Cost = limit.MaxCost // a denied cost that could fit would make the region borrow
	}
	return call
}

// peekAll returns the verdict of each call, with the call's rule.
func (e *Engine) peekAll(ctx context.Context, calls []owner.Call) (verdicts []limit.Verdict, err error) {
	verdicts = make([]limit.Verdict, len(calls))
	e.cfg.Counters.DecideEach(ctx, slices.Clone(calls), func(i int, v *limit.Verdict, failure error) {
		if failure != nil {
			err = failure
			return
		}
		verdicts[i] = *v
		verdicts[i].Rule = calls[i].Rule
	})
	return verdicts, err
}

func newGauge(w rules.Winner, v *limit.Verdict, now time.Time) gauge {
	capacity := v.Rule.Capacity() // of this region's share, if the limit is global
	g := gauge{winner: w, unanswered: !isFromOwner(v), LimitUsage: limit.LimitUsage{
		Rule:      w.Rule.Name,
		Limit:     w.Rule.Capacity(),
		Used:      max(0, capacity-v.Remaining), // with borrowed units, more than the share may remain
		Remaining: v.Remaining,
		ResetAt:   reportedTime(time.Unix(0, v.ResetAt(now.UnixNano()))),
		Shared:    w.Sharing() != rules.NotShared,
	}}
	g.InUse = min(v.InUse, g.Used)
	if end, ok := w.Rule.WindowEnd(now); ok && v.ResetAfter == 0 {
		g.ResetAt = reportedTime(end)
	}
	if v.Rule.IsPart() {
		g.Regional = true
		g.RegionShare = capacity
	}
	if v.RetryAfter > 0 {
		g.retryAt = reportedTime(now.Add(v.RetryAfter))
	}
	return g
}

// addBlock adds the verdict of the counter that records the rule's block. A cached denial is as good as
// the owner's answer, because it has the end of the block, and a reset clears it.
func (g *gauge) addBlock(v *limit.Verdict, now time.Time) {
	if !isFromOwner(v) && v.Source != limit.SourceDenyCache {
		g.unanswered = true
	}
	if v.RetryAfter > 0 {
		g.blockUntil(reportedTime(now.Add(v.RetryAfter)))
	}
}

func (g *gauge) blockUntil(end time.Time) {
	if end.After(g.BlockedUntil) {
		g.BlockedUntil = end
		g.Remaining = 0
	}
}

// merge adds the gauge of the same rule under another name of the client.
func (g *gauge) merge(other *gauge) {
	first := *g
	if other.isFullerThan(g) {
		g.LimitUsage = other.LimitUsage
		g.retryAt = other.retryAt
	}
	g.blockUntil(first.BlockedUntil)
	g.blockUntil(other.BlockedUntil)
	g.unanswered = first.unanswered || other.unanswered
}

func (g *gauge) isFullerThan(other *gauge) bool {
	switch {
	case g.Used != other.Used:
		return g.Used > other.Used
	case g.Regional && g.Remaining != other.Remaining: // they have borrowed different amounts
		return g.Remaining < other.Remaining
	}
	return g.ResetAt.After(other.ResetAt)
}

func reportedTime(t time.Time) time.Time { return t.Round(time.Millisecond).UTC() }
