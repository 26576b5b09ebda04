package usage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/front"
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
			found.add(slices.DeleteFunc(v.codeLimits(set, &req, counters), func(w match.Winner) bool { return !resettable(w.Rule) }), "")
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

// maxIdleResets is the most idle counters that one reset empties. Each counter costs a call to its owner and a
// place in every node's record of recent resets, and a rule file may have a thousand tiers.
const maxIdleResets = 64

// isIdleInOtherTier reports whether the counter is outside the request's own tier and its owner has seen no usage.
// A global limit is never idle, because it may have usage in other regions.
func (r *row) isIdleInOtherTier() bool {
	return r.Tier != "" && !r.unanswered && !r.isUsed() && r.winner.Rule.Scope != limit.ScopeGlobal
}

// resetTargets are the rows of the counters that a reset empties.
type resetTargets struct {
	active []row
	// idle counters are emptied because on_failure may have allowed requests that are not yet reported.
	// They appear neither in the result nor in the log.
	idle []row
	// missed is the error to return after the reset, if the search for counters was cut short.
	missed error
	banned bool // the list blocked denies the client, even after the reset

	hidesKey bool // the client's key may be a credential
}

// splitIdle divides the selected rows into the active rows and at most maxIdleResets idle rows. It drops an
// idle row if another row in read shows usage on the same counter, because tiers may share a counter under
// different windows.
func splitIdle(selected, read []row) (targets resetTargets) {
	skip := map[string]bool{}
	for _, r := range read {
		if r.isUsed() || r.unanswered {
			skip[string(r.winner.Counter)] = true
		}
	}
	for _, r := range selected {
		if !r.isIdleInOtherTier() {
			targets.active = append(targets.active, r)
			skip[string(r.winner.Counter)] = true
		}
	}
	for _, r := range selected {
		counter := string(r.winner.Counter)
		if !skip[counter] && len(targets.idle) < maxIdleResets {
			targets.idle = append(targets.idle, r)
			skip[counter] = true
		}
	}
	return targets
}

var errPlainCounterUnanswered = front.NewProblem(http.StatusServiceUnavailable, "",
	"the owner of a counter did not answer, so the reset may be incomplete; it is safe to retry")

// withoutPlainKey drops the counters that have the key in their names, unless the client has usage under that name.
// The owner of a counter stores each reset under the counter's name, so resetting an unused counter would write an
// API key to disk that the nodes otherwise know only by its hash.
func (t resetTargets) withoutPlainKey(set *rules.Set, key string) resetTargets {
	if set.Names() != rules.HashedNames || set.Keys().Stored(key) == key {
		return t
	}
	isPlain := func(r row) bool { return r.winner.Counter.Values().Client == key }
	if slices.ContainsFunc(t.active, func(r row) bool { return isPlain(r) && !r.unanswered && r.isUsed() }) {
		return t
	}
	// A client that is counted by its hash sends its key as a secret, so it has no usage under the key itself.
	isCountedByHash := slices.ContainsFunc(t.active, func(r row) bool {
		return r.winner.Counter.Values().Client == set.Keys().Stored(key) && !r.unanswered && r.isUsed()
	})
	if !isCountedByHash && slices.ContainsFunc(t.active, func(r row) bool { return isPlain(r) && r.unanswered }) {
		t.missed = cmp.Or(t.missed, error(errPlainCounterUnanswered))
	}
	t.active = slices.DeleteFunc(t.active, isPlain)
	t.idle = slices.DeleteFunc(t.idle, isPlain)
	return t
}
