package usage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// findTargets returns the rows of the counters that a reset empties. With searches, it looks for them among all
// counters of the cluster.
func (v *View) findTargets(ctx context.Context, set *rules.Set, req limit.Request, rule string, searches bool) (resetTargets, error) {
	if err := v.checkResettable(req, rule); err != nil {
		return resetTargets{}, err
	}
	account, hasAccount := accountRequest(set, req)
	var open []string
	if hasAccount {
		open = openRules(set, account)
	}
	isOpenRule := slices.Contains(open, rule)
	var f *findings
	names := v.namesOf(set, req)
	switch {
	case searches && req.Limit == nil:
		f = &findings{patience: resetSearchTime}
		names = v.searchClient(ctx, set, req, f)
	case isOpenRule || len(open) > 0 && rule == "" && req.Key == "":
		f = &findings{patience: listing.Patience}
		v.search(ctx, f, &search.Query{Accounts: []string{set.AccountOf(&req)}})
	}
	var targets resetTargets
	var err error
	if req.Key == "" && rule != "" {
		targets, err = v.findKeylessCounters(ctx, set, req, f, rule, searches)
	} else {
		targets, err = v.findClientCounters(ctx, set, names, f, rule, searches)
	}
	if isOpenRule && foundNoCounter(err) { // the account has the rule, but has not used it
		err = nil
	}
	if f.isIncomplete() && foundNoCounter(err) { // it may be a limit in code
		err = f.resetError()
	}
	targets.missed = f.resetError()
	targets.hidesKey = v.hidesKey(&req, f)
	targets.banned = v.isBanned(set, v.withStoreKeys(set, names, f))
	return targets.withoutPlainKey(set, req.Key), err
}

// accountRequest returns req for its account as a whole, or false if req has no account.
func accountRequest(set *rules.Set, req limit.Request) (limit.Request, bool) {
	account := set.AccountOf(&req)
	whole := limit.Request{Route: req.Route, Tier: req.Tier, IP: req.IP, Attributes: req.Attributes}
	return withAttribute(whole, limit.AccountAttribute, account), account != "" && req.Limit == nil
}

// openRules returns the names of the account's rules that count by something that the request lacks, such as a model.
// Only a search finds their counters. The request must have an account and no key.
func openRules(set *rules.Set, account limit.Request) (names []string) {
	tiers := []string{account.Tier}
	if account.Tier == "" {
		tiers = append(tiers, set.Tiers()...)
	}
	for _, account.Tier = range tiers {
		x, _ := explain.Request(set, &account) // the callers refuse an invalid request when they match it
		for _, c := range x.Rules {
			isAccountRule := slices.Contains(c.By, counter.ByAccount) && !slices.Contains(c.By, counter.ByClient)
			if isAccountRule && !c.Unlimited && match.Lacks(&c.Rule, &account) != "" {
				names = append(names, c.Name)
			}
		}
	}
	return distinct(names)
}

// foundNoCounter reports whether err says that a request leads to no counter of the named rule, or only to the
// counters of single keys.
func foundNoCounter(err error) bool {
	input, ok := errors.AsType[*limit.InputError](err)
	return ok && (input.Field == "rule" || input.Field == "key")
}

// checkResettable refuses an invalid request before it can cause a search.
func (v *View) checkResettable(req limit.Request, rule string) error {
	if req.Key == "" && rule != "" {
		req.Key = absentKey
	}
	return cmp.Or(v.cfg.Failed(), requests.ValidateQuery(&req))
}

// findClientCounters is findTargets for a key, or for all rules of an account. The first of the names is the request.
func (v *View) findClientCounters(ctx context.Context, set *rules.Set, names []limit.Request, f *findings, rule string, searches bool) (resetTargets, error) {
	req := names[0]
	all, err := v.readResettable(ctx, set, withBackstops(names), f, searches)
	if err != nil {
		return resetTargets{}, err
	}
	used := usedTiers(all)
	rows := slices.Clone(all)
	if rule == "" {
		rows = withoutShared(rows, req.Route != "")
		// Resetting a key must not give its whole account a new quota.
		rows = slices.DeleteFunc(rows, func(r row) bool { return r.winner.OfAccount() && req.Key != "" })
	} else if rows, err = onlyRule(rows, rule); err != nil {
		return resetTargets{}, err
	}
	hadActive := slices.ContainsFunc(rows, func(r row) bool { return !r.isIdleInOtherTier() })
	rows = slices.DeleteFunc(rows, func(r row) bool { return !r.winner.IsPersonal() && !used[r.Tier] })
	targets := splitIdle(rows, all)
	if rule != "" && hadActive && len(targets.active) == 0 {
		return resetTargets{}, &limit.InputError{Field: "tier", Problem: fmt.Sprintf("is missing; the client has no usage in a tier with the rule %.64q", rule)}
	}
	return targets, nil
}

// absentKey takes the place of the key in a reset without one, so that the rules can be matched.
const absentKey = "\x00 a reset without a key \x00"

// findKeylessCounters returns the rows of a rule that does not count by client.
func (v *View) findKeylessCounters(ctx context.Context, set *rules.Set, req limit.Request, f *findings, rule string, searches bool) (resetTargets, error) {
	req.Key = absentKey
	req.Secret = false
	req.Claimed = false
	all, err := v.readResettable(ctx, set, []limit.Request{req}, f, searches)
	if err != nil {
		return resetTargets{}, err
	}
	rows, err := onlyRule(all, rule)
	if err != nil {
		return resetTargets{}, err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return bytes.Contains(r.winner.Counter, []byte(absentKey)) })
	if len(rows) == 0 {
		return resetTargets{}, &limit.InputError{Field: "key", Problem: fmt.Sprintf("is missing; the rule %.64q counts each client separately", rule)}
	}
	return splitIdle(rows, all), nil
}

// readResettable returns the rows of the requests' counters that can be reset, in all tiers.
func (v *View) readResettable(ctx context.Context, set *rules.Set, names []limit.Request, f *findings, searches bool) ([]row, error) {
	var found limitSet
	var namedTiers []string
	matches := make([]matchFunc, len(names))
	for i, req := range names {
		find := oncePerTier(req, v.matchCounters)
		matches[i] = find
		if _, err := find(set, &req); err != nil {
			return nil, err
		}
		if err := v.checkNamer(&req); err != nil {
			return nil, err
		}
		counters := v.countersOf(set, &req, f)
		var tiers []string
		if searches {
			tiers = lastTiers(set, req, counters, find)
		}
		if len(tiers) > 0 {
			namedTiers = append(namedTiers, tiers[0])
		}
		found.addTier(set, inFirstTier(req, tiers), counters, "", find)
		if req.Tier == "" && req.Route == "" {
			found.add(slices.DeleteFunc(codeLimits(set, counters), func(w match.Winner) bool { return !resettable(w.Rule) }), "")
		}
	}
	for i, req := range names {
		found.addOtherTiers(set, req, v.countersOf(set, &req, f), matches[i])
	}
	if len(namedTiers) > 0 {
		found.dropSuperseded()
	}
	rows, err := v.readLimits(ctx, found.limits) // under a limit of 0, all usage is an overdraft
	for i := range rows {
		rows[i].client = f.clientOf(rows[i].winner.Counter)
		if tier := rows[i].winner.Rule.Tier; tier != rules.DefaultTier && slices.Contains(namedTiers, tier) {
			rows[i].namedTier = tier
		}
	}
	return rows, err
}

// matchCounters returns the limits of req.Route, or of all routes if it is empty, whose counters can be reset.
func (v *View) matchCounters(set *rules.Set, req *limit.Request) ([]match.Winner, error) {
	if err := requests.ValidateQuery(req); err != nil {
		return nil, err
	}
	find := set.Match
	if req.Route == "" {
		find = set.MatchAll
	}
	m := v.cfg.NewMatches()
	if err := find(req, &m); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(m.Winners, func(w match.Winner) bool { return w.Counter == nil || !resettable(w.Rule) }), nil
}

// resettable reports whether a rule's counters have charges. A concurrency limit has only holds, which
// a reset leaves alone because their requests are still running.
func resettable(rule *algorithm.Rule) bool { return rule.Algorithm != limit.Concurrency }

// onlyRule returns the limits of the named rule, or an error if there are none.
func onlyRule(rows []row, rule string) ([]row, error) {
	var named []row
	var known []string
	for _, r := range rows {
		hasName := r.winner.WrittenName() == rule || r.winner.Rule.Name == rule || r.winner.Rule.FullName() == rule
		if hasName || r.isInCode() && r.countedName() == rule {
			named = append(named, r)
		}
		known = append(known, r.winner.WrittenName())
	}
	if len(named) > 0 {
		return named, nil
	}
	choice := "it has none"
	if len(known) > 0 {
		choice = "its rules are " + strings.Join(distinct(known), ", ")
	}
	return nil, &limit.InputError{Field: "rule", Problem: fmt.Sprintf(
		"%.64q is not a rule that can be reset for this client; %s; other rules may need another tier, or the ip, route or attributes", rule, choice)}
}

// withoutShared drops the rules whose counters belong to other clients too, unless the request names
// what they count by.
func withoutShared(rows []row, hasRoute bool) []row {
	shared := map[string]bool{}
	for _, r := range rows {
		if s := r.winner.Sharing(); s == match.SharedByEveryone || s == match.SharedByRoute && !hasRoute {
			shared[r.winner.Rule.FullName()] = true
		}
	}
	return slices.DeleteFunc(rows, func(r row) bool { return shared[r.winner.Rule.FullName()] })
}
