package engine

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// findClientCounters returns the gauges of the counters that a reset of a client empties.
func (e *Engine) findClientCounters(ctx context.Context, set *rules.Set, req limit.Request, rule string) (resetTargets, error) {
	all, err := e.readResettable(ctx, set, withBackstops(e.namesOf(set, req)))
	if err != nil {
		return resetTargets{}, err
	}
	used := usedTiers(all)
	gauges := slices.Clone(all)
	if rule == "" {
		gauges = withoutShared(gauges, req.Route != "")
		// Resetting a key must not give its whole account a new quota.
		gauges = slices.DeleteFunc(gauges, func(g gauge) bool { return g.winner.OfAccount() && req.Key != "" })
	} else if gauges, err = onlyRule(gauges, rule); err != nil {
		return resetTargets{}, err
	}
	hadActive := slices.ContainsFunc(gauges, func(g gauge) bool { return !g.isIdleInOtherTier() })
	gauges = slices.DeleteFunc(gauges, func(g gauge) bool { return !g.winner.IsPersonal() && !used[g.Tier] })
	targets := splitIdle(gauges, all)
	if rule != "" && hadActive && len(targets.active) == 0 {
		return resetTargets{}, &limit.InputError{Field: "tier", Problem: fmt.Sprintf("is missing; the client has no usage in a tier with the rule %.64q", rule)}
	}
	return targets, nil
}

// absentKey takes the place of the key in a reset without one, so that the rules can be matched.
const absentKey = "\x00 a reset without a key \x00"

// findKeylessCounters returns the gauges of a rule that does not count by client.
func (e *Engine) findKeylessCounters(ctx context.Context, set *rules.Set, req limit.Request, rule string) (resetTargets, error) {
	req.Key = absentKey
	req.Secret = false
	req.Claimed = false
	all, err := e.readResettable(ctx, set, []limit.Request{req})
	if err != nil {
		return resetTargets{}, err
	}
	gauges, err := onlyRule(all, rule)
	if err != nil {
		return resetTargets{}, err
	}
	gauges = slices.DeleteFunc(gauges, func(g gauge) bool { return bytes.Contains(g.winner.Counter, []byte(absentKey)) })
	if len(gauges) == 0 {
		return resetTargets{}, &limit.InputError{Field: "key", Problem: fmt.Sprintf("is missing; the rule %.64q counts each client separately", rule)}
	}
	return splitIdle(gauges, all), nil
}

// readResettable returns the gauges of the requests' counters that can be reset, in all tiers.
func (e *Engine) readResettable(ctx context.Context, set *rules.Set, names []limit.Request) ([]gauge, error) {
	var found limitSet
	for _, req := range names {
		winners, err := e.matchCounters(set, &req)
		if err != nil {
			return nil, err
		}
		if e.nameUnknown(&req) {
			return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the node cannot hash keys yet; try again, or try another node")
		}
		found.add(winners, "")
	}
	for _, req := range names {
		found.addOtherTiers(set, req, e.matchCounters)
	}
	return e.readGauges(ctx, found.limits)
}

// matchCounters returns the limits of req.Route, or of all routes if it is empty, whose counters can be reset.
func (e *Engine) matchCounters(set *rules.Set, req *limit.Request) ([]rules.Winner, error) {
	if err := cmp.Or(e.failed(), req.ValidateQuery(), e.cfg.Namer.Check(req)); err != nil {
		return nil, err
	}
	match := set.Match
	if req.Route == "" {
		match = set.MatchAll
	}
	m := e.newMatches()
	if err := match(req, &m); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(m.Winners, func(w rules.Winner) bool { return w.Counter == nil || !resettable(w.Rule) }), nil
}

// resettable reports whether a rule's counters have charges. A concurrency limit has only holds, which
// a reset leaves alone because their requests are still running.
func resettable(rule *limit.Rule) bool { return rule.Algorithm != limit.Concurrency }

// onlyRule returns the limits of the named rule, or an error if there are none.
func onlyRule(gauges []gauge, rule string) ([]gauge, error) {
	var named []gauge
	var known []string
	for _, g := range gauges {
		if g.winner.WrittenName() == rule || g.winner.Rule.Name == rule {
			named = append(named, g)
		}
		known = appendNew(known, g.winner.WrittenName())
	}
	if len(named) > 0 {
		return named, nil
	}
	choice := "it has none"
	if len(known) > 0 {
		choice = "its rules are " + strings.Join(known, ", ")
	}
	return nil, &limit.InputError{Field: "rule", Problem: fmt.Sprintf(
		"%.64q is not a rule that can be reset for this client; %s; other rules may need another tier, or the ip, route or attributes", rule, choice)}
}

// withoutShared drops the rules whose counters belong to other clients too, unless the request names
// what they count by.
func withoutShared(gauges []gauge, hasRoute bool) []gauge {
	shared := map[string]bool{}
	for _, g := range gauges {
		if s := g.winner.Sharing(); s == rules.SharedByEveryone || s == rules.SharedByRoute && !hasRoute {
			shared[g.winner.Rule.FullName()] = true
		}
	}
	return slices.DeleteFunc(gauges, func(g gauge) bool { return shared[g.winner.Rule.FullName()] })
}
