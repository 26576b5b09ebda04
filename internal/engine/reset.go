package engine

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// A Reset is the counters that one reset empties.
type Reset struct {
	Counters []limit.Charge // each with its Counter and its Rule as written
	Client   string         // the key, or the descriptors
	Secret   bool           // Client is known to be a secret
}

// Reset empties the counters of the client that req describes: those of req.Route, or those of all
// routes if it is empty. If rule is not empty, it empties only the counters of that rule.
func (e *Engine) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	winners, err := e.matchReset(&req, rule)
	if err != nil {
		return limit.ResetResult{}, err
	}
	reset := Reset{Client: req.Key, Secret: req.Secret}
	var names []string
	for _, w := range winners {
		reset.Counters = append(reset.Counters, limit.Charge{Counter: w.Counter, Rule: w.Rule})
		names = appendNew(names, w.WrittenName())
	}
	// Blocks come last. A request that found no block and a full counter would start a new block.
	for _, w := range winners {
		if block, ok := w.Block(); ok {
			reset.Counters = append(reset.Counters, limit.Charge{Counter: block.Counter, Rule: block.Rule})
		}
	}
	return e.reset(ctx, &reset, names)
}

// matchReset returns the limits that a reset applies to.
func (e *Engine) matchReset(req *limit.Request, rule string) ([]rules.Winner, error) {
	if req.Peek {
		return nil, &limit.InputError{Field: "peek", Problem: "is not supported by a reset; leave it out"}
	}
	set := e.cfg.Rules.Set()
	winners, err := e.matchCounters(set, req)
	if err != nil {
		return nil, err
	}
	// The per-IP backstop may be what denies the client, and only a claimed key has it. The first match is
	// still needed, because a claimed key does not match the entry of a network.
	if req.IP.IsValid() && !req.Claimed {
		claimed := *req
		claimed.Claimed = true
		more, err := e.matchCounters(set, &claimed)
		if err != nil {
			return nil, err
		}
		winners = appendNewWinners(winners, more)
	}
	if e.nameUnknown(req) {
		return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the node cannot hash keys yet; try again, or try another node")
	}
	if rule != "" {
		return onlyRule(winners, rule)
	}
	return withoutShared(winners, req.Route != ""), nil
}

// matchCounters returns the limits of req.Route, or of all routes if it is empty, whose counters can be reset.
func (e *Engine) matchCounters(set *rules.Set, req *limit.Request) ([]rules.Winner, error) {
	m := e.newMatches()
	err := e.match(set, req, &m)
	if err == nil && req.Route == "" && req.Limit == nil {
		err = set.MatchAll(req, &m)
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(m.Winners, func(w rules.Winner) bool { return w.Counter == nil || !resettable(w.Rule) }), nil
}

// appendNewWinners appends the winners that list does not have yet.
func appendNewWinners(list, winners []rules.Winner) []rules.Winner {
	for _, w := range winners {
		same := func(other rules.Winner) bool {
			return other.Rule.Name == w.Rule.Name && bytes.Equal(other.Counter, w.Counter)
		}
		if !slices.ContainsFunc(list, same) {
			list = append(list, w)
		}
	}
	return list
}

// resettable reports whether a rule's counters have charges. A concurrency limit has only holds, which
// a reset leaves alone because their requests are still running.
func resettable(rule *limit.Rule) bool { return rule.Algorithm != limit.Concurrency }

// onlyRule returns the limits of the named rule, or an error if there are none.
func onlyRule(winners []rules.Winner, rule string) ([]rules.Winner, error) {
	var named []rules.Winner
	var known []string
	for _, w := range winners {
		if w.WrittenName() == rule || w.Rule.Name == rule {
			named = append(named, w)
		}
		known = appendNew(known, w.WrittenName())
	}
	if len(named) > 0 {
		return named, nil
	}
	choice := "it has none"
	if len(known) > 0 {
		choice = "its rules are " + strings.Join(known, ", ")
	}
	return nil, &limit.InputError{Field: "rule", Problem: fmt.Sprintf(
		"%.64q is not a rule that can be reset for this client; %s; other rules may need the tier, ip, route or attributes", rule, choice)}
}

// withoutShared drops the rules whose counters belong to other clients too, unless the request names
// what they count by.
func withoutShared(winners []rules.Winner, hasRoute bool) []rules.Winner {
	shared := map[string]bool{}
	for _, w := range winners {
		if s := w.Sharing(); s == rules.SharedByEveryone || s == rules.SharedByRoute && !hasRoute {
			shared[w.Rule.FullName()] = true
		}
	}
	return slices.DeleteFunc(winners, func(w rules.Winner) bool { return shared[w.Rule.FullName()] })
}

func appendNew(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// reset carries out a reset of the rules with these names.
func (e *Engine) reset(ctx context.Context, reset *Reset, names []string) (result limit.ResetResult, err error) {
	if e.cfg.Reset != nil {
		result, err = e.cfg.Reset(ctx, reset)
	} else {
		err = e.EmptyCounters(ctx, reset.Counters)
	}
	if err != nil {
		return limit.ResetResult{}, err
	}
	result.Rules = names
	return result, nil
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
