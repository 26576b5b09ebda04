package usage

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// A plan is what the rules say about a customer. If they give it no tier, a gateway may name one with each request.
type plan struct {
	client     match.Description // the zero Customer if the key has no entry
	account    match.Description // it has at least a Name if there is an account
	hasAccount bool              // the account has an entry
}

func planOf(set *rules.Set, req *limit.Request) (p plan) {
	if req.Key != "" {
		p.client, _ = set.DescribeCustomer(rules.EntityName{Kind: rules.ClientEntity, Name: set.ClientEntryOf(req)})
	}
	if name := set.AccountOf(req); name != "" {
		p.account, p.hasAccount = set.DescribeCustomer(rules.EntityName{Kind: rules.AccountEntity, Name: name})
		p.account.Name = name
	}
	return p
}

// hasEntry reports whether the rules mention the key or the account.
func (p *plan) hasEntry() bool { return p.client.Name != "" || p.hasAccount }

// hasTier reports whether the rules name the tier of the account's limits, or else that of the key's limits.
func (p *plan) hasTier(ofAccount bool) bool {
	return p.account.Tier != "" || !ofAccount && p.client.Tier != ""
}

// markPlan marks the rows that the plan does not have, and the rows for which the plan is not known.
func (p *plan) markPlan(rows []row) {
	contested := contestedCounters(rows)
	for i := range rows {
		r := &rows[i]
		known := p.hasTier(r.winner.OfAccount())
		// An address has no plan, and an account with a tier has no limits in other tiers.
		r.inactive = known && r.Tier != "" && r.winner.Counter.Values().Client != ""
		r.planUnknown = !known && contested[string(r.winner.Counter)] && r.isUsed() && !r.Shared
	}
}

// contestedCounters returns the counters whose limit depends on the tier. The rules for two routes may also share a
// counter, but that says nothing about the plan.
func contestedCounters(rows []row) map[string]bool {
	contested := map[string]bool{}
	earlier := map[string][]*row{} // by counter
	for i := range rows {
		r := &rows[i]
		counter := string(r.winner.Counter)
		differs := func(other *row) bool { return other.Tier != r.Tier && other.winner.Rule.ID() != r.winner.Rule.ID() }
		if slices.ContainsFunc(earlier[counter], differs) {
			contested[counter] = true
		}
		earlier[counter] = append(earlier[counter], r)
	}
	return contested
}
