package usage

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/owner"
)

// A quotaNotice is a quota event with the names of its limit and its customer. Its Counter is the listed name.
type quotaNotice struct {
	owner.QuotaEvent
	name      counter.Parts
	storedKey string // the key or hidden name as the cluster has it, which may be a credential
	keyedHash string // see [counter.Linked]

	tier, rule string // empty if they are not known
	account    string
	// names has the limit's counters, if checks charge it under former names too.
	names []match.Winner
}

// noticeOf returns false for a counter that is no customer's quota, such as a dry run, a block, a per-IP backstop or
// one of Envoy's.
func (l *quotaLog) noticeOf(e owner.QuotaEvent) (quotaNotice, bool) {
	n := quotaNotice{QuotaEvent: e, storedKey: e.Counter.Key(), keyedHash: e.Counter.LinkedHash()}
	listed, ok := l.view.listedName(e.Counter, e.Rule)
	name, isOfRule := listed.Parse()
	if !ok || !isOfRule || name.Has(counter.ByBackstop) || listed.IsDryRun() || l.view.isSecondName(listed) {
		return n, false
	}
	n.Counter = listed
	n.name = name
	if name.InCode() {
		n.rule = string(name.Rule)
		return n, search.PartOfStore(n.rule, e.Rule.Algorithm) == search.WholeLimit
	}
	if !name.IsShared() {
		n.tier = string(name.Tier)
		n.rule = string(name.Rule)
	}
	l.addPlan(&n)
	return n, true
}

// isSecondName reports whether a counter is under a key's keyed hash, while the counter under the key has the same events.
func (v *View) isSecondName(name counter.Name) bool {
	key := name.Key()
	return v.cfg.Privacy.Names == rules.BothNames && strings.HasPrefix(key, rules.HashedPrefix) && !keyname.IsHidden(key)
}

// addPlan adds what the rules say about a counter, unless its rule has been deleted.
func (l *quotaLog) addPlan(n *quotaNotice) {
	if l.placer == nil {
		l.placer = newPlacer(l.view.cfg.Rules())
	}
	c, ok := l.placer.reader.Read(n.Counter, n.Rule)
	if !ok {
		return
	}
	at := l.placer.place(&c, n.Rule)
	n.account = at.account
	n.names = slices.DeleteFunc(at.names, func(w match.Winner) bool { return l.view.isSecondName(w.Counter) })
	if !n.name.IsShared() && len(n.names) < 2 {
		return
	}

	req := l.placer.requestOf(&c)
	customer := planOf(l.placer.set, &req)
	if customer.hasTier(c.Client == "") && sameNumbers(at.Rule, n.Rule) {
		n.tier = at.Tier
		n.rule = at.Name
		return
	}

	// The request has named its tier. An owner learns only the numbers of a rule, so those must tell which tier that was.
	var tiers, ruleNames []string
	for _, names := range l.placer.namesInEachTier(req, c) {
		if sameNumbers(names[0].Rule, n.Rule) {
			tiers = appendNew(tiers, names[0].Rule.Tier)
			ruleNames = appendNew(ruleNames, names[0].Rule.Name)
		}
	}
	n.tier = ""
	if len(tiers) == 1 {
		n.tier = tiers[0]
	}
	switch {
	case len(ruleNames) == 1:
		n.rule = ruleNames[0]
	case at.Name == string(n.name.Rule):
		n.rule = at.Name
	}
}

// isOutrun reports whether the limit has a fuller counter under another name. The fullest counter decides, so only its
// events are true. Among equals, the first has the events.
func (v *View) isOutrun(ctx context.Context, n *quotaNotice) bool {
	own := slices.IndexFunc(n.names, func(w match.Winner) bool { return w.Counter.Same(n.Counter) })
	if own < 0 || len(n.names) < 2 {
		return false
	}
	limits := make([]tierLimit, len(n.names))
	for i, w := range n.names {
		limits[i] = tierLimit{Winner: w}
	}
	rows, err := v.readLimits(ctx, limits)
	if err != nil || slices.ContainsFunc(rows, func(r row) bool { return r.isIncomplete() }) {
		return false // an event too many is better than none
	}
	fullest := 0
	for i := range rows {
		if rows[i].total() > rows[fullest].total() {
			fullest = i
		}
	}
	return fullest != own
}

// aliasesOf asks the nodes what stores have told them about the counters of limits in code.
func (v *View) aliasesOf(ctx context.Context, notices []quotaNotice) search.AliasesByCounter {
	var q search.Query
	for i := range notices {
		if notices[i].name.InCode() {
			q.Networks = append(q.Networks, notices[i].storedKey)
		}
	}
	if q.Networks == nil {
		return nil
	}
	result, _ := v.cfg.Search(ctx, &q) // without its alias, an event has the counter's own key and name
	var aliases search.AliasesByCounter
	aliases.Add(result.Aliases)
	return withHiddenCounters(aliases)
}

// fields returns the fields of the notice's line in the log.
func (n *quotaNotice) fields(policy *privacy.Policy, aliases search.AliasesByCounter) (fields []any) {
	add := func(field, value string) {
		if value != "" {
			fields = append(fields, field, value)
		}
	}
	alias := aliases.Of(n.Counter.Spell(counter.Hidden))
	if n.name.IsShared() && string(n.name.Rule) != n.rule {
		add("counter", string(n.name.Rule))
	}
	add("tier", n.tier)
	add("rule", cmp.Or(alias.Label, n.rule))
	counted := n.name.Values()
	client := cmp.Or(alias.Client, n.keyedHash, counted.Client)
	if client != "" {
		shown, _ := policy.ListedClient(client)
		add(counter.ByClient, shown)
	}
	add(counter.ByAccount, cmp.Or(counted.Account, n.account))
	for part := range n.name.Labels {
		label := string(part)
		value, isOther := counted.Others[label]
		switch {
		case !isOther:
		case label == counter.ByRoute && !policy.LogClients: // a path may contain a token
			add("hidden", counter.ByRoute)
		case keyname.IsCredentialHeader(strings.TrimPrefix(label, counter.ByAttribute)):
			add(strings.ReplaceAll(label, " ", "_"), counter.HideKey(value))
		default:
			add(strings.ReplaceAll(label, " ", "_"), value)
		}
	}
	return append(fields, "used", n.Used, "limit", n.Limit)
}
