package engine

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Usage reports what the client of req has used of its limits on all routes. It charges nothing, and
// neither metrics nor the lists of refused clients count it. It fails if an owner does not answer.
func (e *Engine) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	if err := e.cfg.Namer.Check(&req); err != nil {
		return limit.Usage{}, err
	}
	set := e.cfg.Rules.Set()
	winners, err := e.matchAllRoutes(set, &req)
	if err != nil {
		return limit.Usage{}, err
	}
	var usage limit.Usage
	if listing := set.Listing(&req, e.now()); listing.Kind == rules.BlockedEntity {
		usage.Blocked = true
		usage.BlockedUntil = listing.Entry.Until
	} else if e.exemptOnAllRoutes(set, req) {
		return limit.Usage{Exempt: true}, nil
	}
	gauges, err := e.readGauges(ctx, slices.DeleteFunc(winners, func(w rules.Winner) bool { return w.Rule.Shadow }))
	if err != nil {
		return limit.Usage{}, err
	}
	for _, g := range gauges {
		if g.unanswered {
			return limit.Usage{}, front.NewProblem(http.StatusServiceUnavailable, "",
				"the usage of the rule "+g.Rule+" is unknown, because the owner of its counter did not answer; try again")
		}
		usage.Limits = append(usage.Limits, g.LimitUsage)
	}
	return usage, nil
}

// matchAllRoutes validates req and finds its limits on all routes.
func (e *Engine) matchAllRoutes(set *rules.Set, req *limit.Request) ([]rules.Winner, error) {
	if err := cmp.Or(e.failed(), req.Validate()); err != nil {
		return nil, err
	}
	if e.nameUnknown(req) {
		return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the node cannot hash keys yet; try again, or try another node")
	}
	m := e.newMatches()
	err := set.MatchAll(req, &m)
	return m.Winners, err
}

func (e *Engine) exemptOnAllRoutes(set *rules.Set, req limit.Request) bool {
	req.Route = ""
	return set.Listing(&req, e.now()).Kind == rules.ExemptEntity
}

// A gauge is what the owners say about one rule of a client.
type gauge struct {
	limit.LimitUsage
	winner     rules.Winner // under the client's first name
	retryAt    time.Time    // when a used-up limit allows a request again; zero if that is unknown
	unanswered bool         // an owner did not answer, so the figures mean nothing
}

// readGauges returns one gauge for each rule of the winners. If the client has several names, the gauge shows
// the counter with the least left, which is the one that decides. As in a verdict, a per-IP backstop appears
// only if it denies.
func (e *Engine) readGauges(ctx context.Context, winners []rules.Winner) ([]gauge, error) {
	var calls []owner.Call
	for i := range winners {
		calls = append(calls, e.peekCall(&winners[i]))
		if block, ok := winners[i].Block(); ok {
			calls = append(calls, e.peekCall(&block))
		}
	}
	verdicts, err := e.peekAll(ctx, calls)
	if err != nil {
		return nil, err
	}
	now := e.now()
	var gauges []gauge
	for _, w := range winners {
		g := newGauge(w, &verdicts[0], now)
		verdicts = verdicts[1:]
		if _, ok := w.Block(); ok {
			g.addBlock(&verdicts[0], now)
			verdicts = verdicts[1:]
		}
		name := w.Rule.FullName()
		if i := slices.IndexFunc(gauges, func(other gauge) bool { return other.winner.Rule.FullName() == name }); i >= 0 {
			gauges[i].merge(&g)
		} else {
			gauges = append(gauges, g)
		}
	}
	return slices.DeleteFunc(gauges, func(g gauge) bool { return g.winner.Rule.Quiet && (g.unanswered || g.Remaining > 0) }), nil
}

// peekCall returns a call that only looks at the counter. No lease answers a peek, and the deny cache
// answers only for a block.
func (e *Engine) peekCall(w *rules.Winner) owner.Call {
	call := owner.Call{Charge: limit.Charge{Counter: w.Counter, Rule: w.Rule, Mode: limit.Peek, Cost: 1}}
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
