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
	Idle     []limit.Charge // counters in other tiers that show no usage; they are emptied last, and not logged
	Client   string         // the key, the account, or the descriptors
	Secret   bool           // Client is known to be a secret
}

// countersOf returns the counters of the gauges, and their blocks.
func countersOf(gauges []gauge) (counters []limit.Charge) {
	for _, g := range gauges {
		counters = append(counters, limit.Charge{Counter: g.winner.Counter, Rule: g.winner.Rule})
	}
	// Blocks come last. A request that found no block and a full counter would start a new block.
	for _, g := range gauges {
		if block, ok := g.winner.Block(); ok {
			counters = append(counters, limit.Charge{Counter: block.Counter, Rule: block.Rule})
		}
	}
	return counters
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
	targets, err := find(ctx, set, req, rule)
	if err != nil {
		return limit.ResetResult{}, err
	}
	result, err := e.reset(ctx, &Reset{Client: cmp.Or(req.Key, req.Attributes[limit.AccountAttribute]), Secret: req.Secret}, targets)
	if err != nil {
		return limit.ResetResult{}, err
	}
	result.Blocked = slices.ContainsFunc(e.namesOf(set, req), func(name limit.Request) bool {
		return set.Listing(&name, e.now()).Kind == rules.BlockedEntity
	})
	return result, nil
}

// reset empties the counters of the targets, and reports what their gauges showed before.
func (e *Engine) reset(ctx context.Context, reset *Reset, targets resetTargets) (result limit.ResetResult, err error) {
	// A reset stops at the first failure, so it starts with the owners that have just answered.
	answered := slices.DeleteFunc(slices.Clone(targets.active), func(g gauge) bool { return g.unanswered })
	unanswered := slices.DeleteFunc(slices.Clone(targets.active), func(g gauge) bool { return !g.unanswered })
	reset.Counters = slices.Concat(countersOf(answered), countersOf(unanswered))
	reset.Idle = countersOf(targets.idle)
	if e.cfg.Reset != nil {
		result, err = e.cfg.Reset(ctx, reset)
	} else {
		err = e.EmptyCounters(ctx, slices.Concat(reset.Counters, reset.Idle))
	}
	if err != nil {
		return limit.ResetResult{}, err
	}
	describeReset(&result, targets.active)
	return result, nil
}

// describeReset adds the rules of the gauges to result. A counter that several tiers share is cleared only once.
func describeReset(result *limit.ResetResult, gauges []gauge) {
	cleared := map[string]bool{}
	for _, g := range gauges {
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
