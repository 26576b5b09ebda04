package usage

import (
	"cmp"
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// countersOf returns the counters of the rows, those of their CORS preflights, and the blocks of both.
func countersOf(rows []row) (counters []algorithm.Charge) {
	var winners, preflights []match.Winner
	for _, r := range rows {
		winners = append(winners, r.winner)
		if r.mayCountPreflightsSeparately() {
			name := r.winner.Counter.AppendPreflight(nil)
			preflights = append(preflights, match.Winner{Counter: name, Rule: match.PreflightRule(r.winner.Rule)})
		}
	}
	winners = append(winners, preflights...)
	for _, w := range winners {
		counters = append(counters, algorithm.Charge{Counter: w.Counter, Rule: w.Rule})
	}
	// Blocks come last. A request that found no block and a full counter would start a new block.
	for _, w := range winners {
		if block, ok := w.Block(); ok {
			counters = append(counters, algorithm.Charge{Counter: block.Counter, Rule: block.Rule})
		}
	}
	return counters
}

// mayCountPreflightsSeparately reports whether the row's limit may have a second counter for CORS preflights.
// If a reset left that counter full, the customer's browser could still not send requests.
func (r *row) mayCountPreflightsSeparately() bool {
	rule := r.winner.Rule
	return r.envoy == nil && !rule.Quiet && !rule.PerAddress && r.winner.Sharing() == match.NotShared
}

// Reset empties the counters of the client that req describes, under all its names: those of req.Route, or
// of all routes if it is empty, and those of req.Tier, or of all tiers. If rule is not empty, it empties only
// the counters of that rule, and needs no key unless the rule counts by client.
//
// The counters of an account are emptied only if req has no key, or if rule names their rule. They include the
// counters for every value of an attribute that req lacks, such as each model.
//
// Reset searches all counters of the cluster if it may be meant for a limit in code.
func (v *View) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	keytext.FitRequest(&req)
	return v.ResetWith(ctx, backend.ResetRequest{Client: req, Rule: rule, Search: v.mayMeanLimitInCode(v.cfg.Rules(), req, rule)})
}

// ResetWith is [View.Reset] or [View.ResetDescriptors] for a server, whose caller chooses whether to search.
func (v *View) ResetWith(ctx context.Context, asked backend.ResetRequest) (limit.ResetResult, error) {
	if asked.NamesDescriptors() {
		return v.resetDescriptors(ctx, asked.Domain, asked.Descriptors, asked.Author)
	}
	req := asked.Client
	if req.Peek {
		return limit.ResetResult{}, &limit.InputError{Field: "peek", Problem: "is not supported by a reset; leave it out"}
	}
	keytext.FitRequest(&req)
	if err := v.cfg.Namer.Check(&req); err != nil {
		return limit.ResetResult{}, err
	}
	var targets resetTargets
	var err error
	if asked.Search {
		targets, err = v.findTargetsWithDescriptors(ctx, v.cfg.Rules(), req, asked.Rule)
	} else {
		targets, err = v.findTargets(ctx, v.cfg.Rules(), req, asked.Rule, false)
	}
	if err != nil {
		return limit.ResetResult{}, err
	}
	result, err := v.reset(ctx, targets, asked.Author, v.loggedSubject(&req, &targets))
	if err != nil {
		return limit.ResetResult{}, err
	}
	result.Blocked = targets.banned
	return result, nil
}

// isBanned reports whether the list blocked denies the client under any of its names.
func (v *View) isBanned(set *rules.Set, names []limit.Request) bool {
	return slices.ContainsFunc(names, func(name limit.Request) bool {
		return set.Lists().Listing(&name, v.cfg.Now()).Kind == rules.BlockedEntity
	})
}

// reset empties the counters of the targets, and reports what their rows showed before. The author, who may be
// empty, and the fields go into the log.
func (v *View) reset(ctx context.Context, targets resetTargets, author string, fields []any) (result limit.ResetResult, err error) {
	// A reset stops at the first failure, so it starts with the owners that have just answered.
	answered := slices.DeleteFunc(slices.Clone(targets.active), func(r row) bool { return r.unanswered })
	unanswered := slices.DeleteFunc(slices.Clone(targets.active), func(r row) bool { return !r.unanswered })
	counters := slices.Concat(countersOf(answered), countersOf(unanswered))
	idle := countersOf(targets.idle)
	if v.cfg.Cluster != nil {
		result, err = v.resetEverywhere(ctx, counters, idle, author, fields)
	} else {
		err = v.emptyCounters(ctx, counters, idle)
	}
	if err := cmp.Or(err, targets.missed); err != nil {
		return limit.ResetResult{}, err
	}
	v.noteReset(author, &targets)
	describeReset(&result, targets.active)
	return result, nil
}

// describeReset adds the rules of the rows to result. A counter that several tiers share is cleared only once.
func describeReset(result *limit.ResetResult, rows []row) {
	cleared := map[string]bool{}
	for _, r := range rows {
		name := r.winner.WrittenName()
		result.Rules = append(result.Rules, name)
		result.Global = result.Global || r.Regional
		if r.needsReset() && !cleared[string(r.winner.Counter)] {
			cleared[string(r.winner.Counter)] = true
			result.Cleared = append(result.Cleared, limit.ClearedLimit{Rule: name, Tier: cmp.Or(r.Tier, r.namedTier)})
		}
	}
	result.Rules = distinct(result.Rules)
	result.Cleared = distinct(result.Cleared)
}

// needsReset reports whether the counter has charges or a block, or may have them.
func (r *row) needsReset() bool {
	return r.unanswered || r.total() > r.InUse || !r.BlockedUntil.IsZero()
}

// mayMeanLimitInCode reports whether a reset may be meant for a limit in code that the request does not describe. Only
// a search finds the counters of such a limit. A program that has only rules is spared that cost.
func (v *View) mayMeanLimitInCode(set *rules.Set, req limit.Request, rule string) bool {
	if req.Key == "" || req.Limit != nil || req.Route != "" || req.Tier != "" {
		return false
	}
	names := ruleNames(set, req)
	if rule != "" {
		return !slices.Contains(names, rule)
	}
	return len(names) == 0 || v.cfg.HasCallerLimits != nil && v.cfg.HasCallerLimits()
}

// ruleNames returns the names of the rules that the client has in any tier, whether or not they apply to req.
func ruleNames(set *rules.Set, req limit.Request) (names []string) {
	for _, req.Tier = range append([]string{""}, set.Tiers()...) {
		x, _ := explain.Request(set, &req) // the reset refuses an invalid request when it matches it
		for _, c := range x.Rules {
			names = appendNew(names, c.Name)
		}
	}
	return names
}
