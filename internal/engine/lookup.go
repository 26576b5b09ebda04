package engine

import (
	"context"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// Lookup is Usage for an operator. It also shows the tier, the blocks and shadow rules, accepts a hashed name
// as the key, and marks a limit whose owner does not answer instead of failing.
func (e *Engine) Lookup(ctx context.Context, req limit.Request) (status.Lookup, error) {
	set := e.rules()
	names := e.namesOf(set, req)
	client, err := e.findClient(ctx, set, withBackstops(names), withShadows)
	if err != nil {
		return status.Lookup{}, err
	}
	req = client.req
	x, err := set.Explain(&req)
	if err != nil {
		return status.Lookup{}, err
	}
	found := status.Lookup{Time: reportedTime(e.now()), Key: req.Key, Tier: x.Tier, Entry: x.Client}
	found.Account = x.Account
	found.AccountTier = x.AccountTier
	if req.Secret && e.cfg.Namer != nil {
		found.Hash = e.cfg.Namer.Name(&req)
	}
	found.Incomplete = client.incomplete
	found.Blocks = e.blocksOf(set, names)
	found.ListedAs = e.listedNames(names)
	if client.exempt {
		found.Exempt = true
		return found, nil
	}
	found.Limits, err = e.clientLimits(set, client, x)
	if err != nil {
		return status.Lookup{}, err
	}
	for _, c := range x.Rules {
		omitted := status.OmittedRule{Name: c.Name, Needs: c.Lacks(withAccount(req, x.Account))}
		if omitted.Needs != "" && !c.Unlimited && !slices.Contains(found.Omitted, omitted) {
			found.Omitted = append(found.Omitted, omitted)
		}
	}
	return found, nil
}

// withAccount returns a copy of req whose attributes name the account.
func withAccount(req limit.Request, account string) *limit.Request {
	if account != "" {
		attributes := map[string]string{}
		maps.Copy(attributes, req.Attributes)
		attributes[limit.AccountAttribute] = account
		req.Attributes = attributes
	}
	return &req
}

// blocksOf returns the entries of blocked that match the client under any of its names.
func (e *Engine) blocksOf(set *rules.Set, names []limit.Request) []status.Block {
	var blocks []status.Block
	for _, req := range names {
		for _, b := range set.BlocksOf(&req, e.now()) {
			blocks = appendNew(blocks, status.Block{IP: b.IP, Client: b.Client, Account: b.Account, Route: b.Route, Until: b.Until})
		}
	}
	return blocks
}

// listedNames returns the names by which the lists of denied clients may refer to the client.
func (e *Engine) listedNames(names []limit.Request) []string {
	if e.cfg.Recorder == nil {
		return nil
	}
	var listed []string
	for _, req := range names {
		if req.IsForAccount() {
			account := req.Attributes[limit.AccountAttribute]
			return appendNew([]string{account}, e.cfg.ShowValue(account))
		}
		listed = appendNew(listed, req.Key)
		listed = appendNew(listed, e.cfg.ShowValue(req.Key))
		listed = appendNew(listed, e.cfg.Namer.Name(&req))
		if req.IP.IsValid() {
			listed = appendNew(listed, req.IP.String())
		}
	}
	return listed
}

// clientLimits describes the client's gauges, which are grouped by tier. x explains the client's own tier.
func (e *Engine) clientLimits(set *rules.Set, client *clientState, x rules.Explanation) (limits []status.ClientLimit, err error) {
	req := client.req
	for _, g := range client.gauges {
		if g.Tier != "" && g.Tier != req.Tier {
			req.Tier = g.Tier
			x, err = set.Explain(&req)
			if err != nil {
				return nil, err
			}
		}
		limits = append(limits, e.clientLimit(&g, &x))
	}
	return limits, nil
}

func (e *Engine) clientLimit(g *gauge, x *rules.Explanation) status.ClientLimit {
	rule := g.winner.Rule
	l := status.ClientLimit{
		Rule: rule.FullName(), Name: rule.Name, Own: rule.Tier == "", RoutePattern: patternOf(&g.winner, x),
		Shadow: rule.Shadow, Shared: g.Shared, State: g.state(), Limit: g.Limit, Tier: g.Tier, OfAccount: g.winner.OfAccount(),
	}
	if e.cfg.Recorder != nil {
		l.ListedAs = e.clientOf(g.winner.Counter)
	}
	if g.unanswered {
		return l
	}
	l.Used = g.Used
	l.Remaining = g.Remaining
	l.InUse = g.InUse
	l.ResetAt = g.ResetAt
	l.RetryAt = g.retryAt
	if g.BlockedUntil.After(l.RetryAt) {
		l.RetryAt = g.BlockedUntil
	}
	if g.Regional {
		l.RegionShare = &g.RegionShare
	}
	return l
}

func (g *gauge) state() string {
	switch {
	case g.unanswered:
		return status.LimitUnavailable
	case !g.BlockedUntil.IsZero():
		return status.LimitBlocked
	case g.Remaining > 0:
		return status.LimitOpen
	case g.InUse > 0 && g.retryAt.IsZero():
		return status.LimitInUse
	}
	return status.LimitUsedUp
}

// patternOf returns the route_pattern of the winner's rule.
func patternOf(w *rules.Winner, x *rules.Explanation) string {
	of := rules.EntityName{Kind: rules.TierEntity, Name: w.Rule.Tier}
	if w.Rule.Tier == "" {
		of = rules.EntityName{Kind: rules.ClientEntity, Name: x.Client}
	}
	for _, c := range x.Rules {
		if c.Name == w.WrittenName() && c.Of == of.String() {
			return c.RoutePattern
		}
	}
	return ""
}
