package engine

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// A Reset is the counters that one reset empties.
type Reset struct {
	Counters []limit.Charge // each with its Counter and its Rule as written
	Client   string         // the key, the account, or the descriptors
	Secret   bool           // Client is known to be a secret
}

// add adds the counters of the gauges, and their blocks.
func (r *Reset) add(gauges []gauge) {
	for _, g := range gauges {
		r.Counters = append(r.Counters, limit.Charge{Counter: g.winner.Counter, Rule: g.winner.Rule})
	}
	// Blocks come last. A request that found no block and a full counter would start a new block.
	for _, g := range gauges {
		if block, ok := g.winner.Block(); ok {
			r.Counters = append(r.Counters, limit.Charge{Counter: block.Counter, Rule: block.Rule})
		}
	}
}

// Reset empties the counters of the client that req describes, under all its names: those of req.Route, or
// of all routes if it is empty, and those of req.Tier, or of all tiers. If rule is not empty, it empties only
// the counters of that rule, and needs no key unless the rule counts by client.
//
// The counters of an account are emptied only if req has no key, or if rule names their rule.
func (e *Engine) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	if req.Peek {
		return limit.ResetResult{}, &limit.InputError{Field: "peek", Problem: "is not supported by a reset; leave it out"}
	}
	set := e.rules()
	find := e.findClientCounters
	if req.Key == "" && rule != "" {
		find = e.findKeylessCounters
	}
	gauges, err := find(ctx, set, req, rule)
	if err != nil {
		return limit.ResetResult{}, err
	}
	result, err := e.reset(ctx, &Reset{Client: cmp.Or(req.Key, req.Attributes[limit.AccountAttribute]), Secret: req.Secret}, gauges)
	if err != nil {
		return limit.ResetResult{}, err
	}
	result.Blocked = slices.ContainsFunc(e.namesOf(set, req), func(name limit.Request) bool {
		return set.Listing(&name, e.now()).Kind == rules.BlockedEntity
	})
	return result, nil
}

// reset empties the counters of the gauges, and reports what the gauges showed before.
func (e *Engine) reset(ctx context.Context, reset *Reset, gauges []gauge) (result limit.ResetResult, err error) {
	gauges = withoutIdleDuplicates(gauges)
	// A reset stops at the first failure, so it starts with the owners that have just answered.
	answered := slices.DeleteFunc(slices.Clone(gauges), func(g gauge) bool { return g.unanswered })
	unanswered := slices.DeleteFunc(slices.Clone(gauges), func(g gauge) bool { return !g.unanswered })
	reset.add(answered)
	reset.add(unanswered)
	if e.cfg.Reset != nil {
		result, err = e.cfg.Reset(ctx, reset)
	} else {
		err = e.EmptyCounters(ctx, reset.Counters)
	}
	if err != nil {
		return limit.ResetResult{}, err
	}
	describeReset(&result, gauges)
	return result, nil
}

// withoutIdleDuplicates drops the idle gauges whose counters an earlier gauge covers. Hundreds of tiers may
// share a counter, and each gauge costs a call to the owner.
func withoutIdleDuplicates(gauges []gauge) []gauge {
	var kept []gauge
	covered := map[string]bool{}
	for _, g := range gauges {
		counter := string(g.winner.Counter)
		if !covered[counter] || !g.isIdleInOtherTier() {
			kept = append(kept, g)
		}
		covered[counter] = true
	}
	return kept
}

// describeReset adds the rules of the gauges to result. A counter that several tiers share is cleared only once.
func describeReset(result *limit.ResetResult, gauges []gauge) {
	cleared := map[string]bool{}
	for _, g := range gauges {
		if g.isIdleInOtherTier() {
			continue
		}
		name := g.winner.WrittenName()
		result.Rules = appendNew(result.Rules, name)
		result.Global = result.Global || g.Regional
		if g.needsReset() && !cleared[string(g.winner.Counter)] {
			cleared[string(g.winner.Counter)] = true
			result.Cleared = appendNew(result.Cleared, limit.ClearedLimit{Rule: name, Tier: g.Tier})
		}
	}
}

// needsReset reports whether the counter has charges or a block, or may have them.
func (g *gauge) needsReset() bool {
	return g.unanswered || g.Used > g.InUse || !g.BlockedUntil.IsZero()
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// EmptyCounters has the owners empty the counters. It stops at the first failure.
func (e *Engine) EmptyCounters(ctx context.Context, counters []limit.Charge) error {
	for _, c := range counters {
		call := owner.Call{Charge: limit.Charge{Counter: c.Counter, Rule: c.Rule, Mode: limit.Refund, Cost: limit.MaxCost}}
		e.useRegionShare(&call)
		if e.cfg.Counters.Decide(ctx, &call, new(limit.Verdict)) == nil {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return front.NewProblem(http.StatusServiceUnavailable, "", "the owner of a counter did not confirm the reset; it is safe to retry")
	}
	return nil
}
