package usage

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// Lookup is Usage for an operator. It also shows the plan, the bans, shadow rules and the reasons for a denial. It
// accepts a hashed name as the key, and marks a limit whose owner does not answer instead of failing.
func (v *View) Lookup(ctx context.Context, req limit.Request) (status.Lookup, error) {
	keytext.FitRequest(&req)
	set := v.cfg.Rules()
	found, err := v.lookUp(ctx, set, req, &findings{patience: lookupSearchTime})
	if err != nil {
		return status.Lookup{}, err
	}
	requireEvidence(&found)
	v.addBanEntry(&found, set)
	return found, nil
}

// lookUp is Lookup before requireEvidence. It adds to f what it has to search for.
func (v *View) lookUp(ctx context.Context, set *rules.Set, req limit.Request, f *findings) (status.Lookup, error) {
	names, err := v.searchNames(ctx, set, req, f)
	if err != nil {
		return status.Lookup{}, err
	}
	client, err := v.findClient(ctx, set, withBackstops(names), scope{shadows: true, found: f})
	if err != nil {
		return status.Lookup{}, err
	}
	req = client.req
	x, err := explain.Request(set, &req)
	if err != nil {
		return status.Lookup{}, err
	}
	found := status.Lookup{
		Time: reportedTime(v.cfg.Now()), Subject: subjectOf(&req), Key: req.Key, Tier: x.Tier, Entry: x.Client,
		Account: x.Account, AccountTier: x.AccountTier, PlanUnknown: client.planUnknown(), Exempt: client.exempt,
		ListedAs: v.listedNames(names), Incomplete: client.incomplete || f.isIncomplete(),
	}
	if req.Secret && v.cfg.Namer != nil {
		found.Hash = v.cfg.Namer.Name(&req)
	}
	if hidden := set.Keys().Hiding.Logged(req.Key); hidden != req.Key {
		found.HiddenName = hidden
	}
	v.addBans(&found, set, names)
	v.addRaises(&found, set, names)
	if len(found.Raises) > 0 && len(client.lastTiers) > 1 { // a raise gives the smaller tiers the same limit
		found.PlanUnknown = true
	}
	addTerms(&found, &client.plan)
	if !client.exempt {
		found.Omitted = omittedRules(set, client, !f.isIncomplete())
	}
	putDryRunsLast(client.rows)
	found.Limits = v.clientLimits(set, req, client.rows)
	v.showAliases(&found, client.rows, f, names)
	showWideNetworks(&found, client.rows)
	v.showHidden(&found, client.rows, f)
	v.addDecision(&found, set, client)
	v.addActions(&found, set, client.rows)
	v.addRaisesForEveryone(&found)
	found.Known = client.hasCounters || isKnown(&found, &client.plan)
	if _, isAccount := set.DescribeCustomer(rules.EntityName{Kind: rules.AccountEntity, Name: req.Key}); isAccount {
		found.Also = []status.Subject{{Kind: status.AccountSubject, Name: req.Key}}
	}
	return found, nil
}

// isKnown reports whether the cluster has usage, an entry or a ban for the subject.
func isKnown(found *status.Lookup, p *plan) bool {
	banned := slices.ContainsFunc(found.Blocks, func(b status.Block) bool {
		return b.Client != "" || b.Account != "" || b.IP != "" && isAddress(found.Key)
	})
	return hasUsage(found) || banned || found.Exempt || p.hasEntry()
}

// hasUsage reports whether any limit of the subject has usage or a block.
func hasUsage(found *status.Lookup) bool {
	return slices.ContainsFunc(found.Limits, func(l status.ClientLimit) bool {
		return !l.Shared && (l.Used+l.Over > 0 || l.State == status.LimitBlocked)
	})
}

// addTerms adds the billing days and the overrides of the key and of its account.
func addTerms(found *status.Lookup, p *plan) {
	found.BillingDay = p.client.BillingDay
	found.AccountBillingDay = p.account.BillingDay
	add := func(of status.Subject, customer *match.Description) {
		for _, o := range customer.Overrides() {
			found.Overrides = append(found.Overrides, status.Override{Of: of, Rule: o.Rule, Limit: o.Limit, Text: o.Text, Until: o.Until})
		}
	}
	add(status.Subject{Kind: status.KeySubject, Name: p.client.Name}, &p.client)
	add(status.Subject{Kind: status.AccountSubject, Name: p.account.Name}, &p.account)
}

// listedNames returns the names by which the lists of denied clients may refer to the client.
func (v *View) listedNames(names []limit.Request) []string {
	var listed []string
	for _, req := range names {
		if requests.IsForAccount(&req) {
			account := req.Attributes[limit.AccountAttribute]
			return appendNew([]string{account}, v.cfg.Privacy.Show(account))
		}
		listed = appendNew(listed, req.Key)
		listed = appendNew(listed, v.cfg.Privacy.Show(req.Key))
		listed = appendNew(listed, v.cfg.Namer.Name(&req))
		if v.cfg.Privacy.Names != rules.HashedNames {
			listed = appendNew(listed, counter.HideKey(req.Key))
		}
		if req.IP.IsValid() {
			listed = appendNew(listed, req.IP.String())
		}
	}
	return listed
}

// isHash reports whether a key is the hashed name of a client.
func (v *View) isHash(key string) bool {
	return keyname.IsHidden(key) || v.cfg.Namer != nil && strings.HasPrefix(key, rules.HashedPrefix)
}

// clientLimits returns the rows of the client that req describes, as an operator sees them.
func (v *View) clientLimits(set *rules.Set, req limit.Request, rows []row) (limits []status.ClientLimit) {
	byTier := map[string]routePatterns{}
	for _, r := range rows {
		patterns, known := byTier[r.Tier]
		if !known {
			inTier := req
			inTier.Tier = cmp.Or(r.Tier, req.Tier)
			patterns = patternsOf(set, &inTier)
			byTier[r.Tier] = patterns
		}
		limits = append(limits, v.clientLimit(&r, patterns.of(&r.winner)))
	}
	return limits
}

func (v *View) clientLimit(r *row, routePattern string) status.ClientLimit {
	rule := r.winner.Rule
	l := status.ClientLimit{
		Rule: rule.FullName(), Name: r.name(), Origin: r.origin(), Own: rule.Tier == "", RoutePattern: routePattern,
		Shadow: rule.Shadow, Shared: r.Shared, State: r.state(), Limit: r.Limit, Tier: r.Tier, OfAccount: r.winner.OfAccount(),
		Subject: privacy.SubjectOf(r.winner.Counter.Values()), Terms: watch.Describe(r.shownRule()),
	}
	if r.isBlockTimer() {
		l.Terms = "a block that the application has set"
	}
	if rule.Limit != rule.Capacity() {
		l.Rate = rule.Limit
	}
	l.ListedAs, _ = v.cfg.Privacy.ListedAs(r.winner.Counter)
	if r.envoy != nil {
		l.ListedAs = r.envoy.text
	}
	others := r.others()
	if l.RoutePattern != "" {
		delete(others, counter.ByRoute)
	}
	if len(others) > 0 {
		l.By = &others
	}
	if r.unanswered {
		return l
	}
	l.Used = r.Used
	l.Over = r.Over
	l.Remaining = r.Remaining
	l.InUse = r.InUse
	l.ResetAt = r.ResetAt
	l.RetryAt = r.deniedUntil()
	if r.Regional {
		l.RegionShare = new(r.RegionShare)
	}
	return l
}

// routePatterns has the route_pattern of each rule that a request can get.
type routePatterns struct {
	client string               // the name of the client's entry
	byRule map[[2]string]string // by the rule's tier or client, and by its name
}

func patternsOf(set *rules.Set, req *limit.Request) routePatterns {
	x, _ := explain.Request(set, req) // no error: the request was matched in this tier
	patterns := routePatterns{client: x.Client, byRule: make(map[[2]string]string, len(x.Rules))}
	for _, c := range slices.Backward(x.Rules) { // the first rule with a name wins
		patterns.byRule[[2]string{c.Of, c.Name}] = c.RoutePattern
	}
	return patterns
}

// of returns the pattern of the winner's rule.
func (p routePatterns) of(w *match.Winner) string {
	of := rules.EntityName{Kind: rules.TierEntity, Name: w.Rule.Tier}
	if w.Rule.Tier == "" {
		of = rules.EntityName{Kind: rules.ClientEntity, Name: p.client}
	}
	return p.byRule[[2]string{of.String(), w.WrittenName()}]
}
